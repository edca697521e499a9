/** Crash rows with three controllers: one of them joins and leaves. */
import { soakDescribe } from "../../selection";
import { clusterSite, useCluster } from "../cluster";
import { API, crashRows, joining, site, switched } from "./members/crashes";
import type { Passage } from "./members/crashes";

const THREE = { controllers: 3, workers: 1 };
const CONTROLLERS = ["c1", "c2", "c3"];

const LEAVING_C2 = [
  { at: API, text: "UPDATE etcdmembers" },
  { at: "c2", text: "stopping k0s" },
  { at: "c2", text: "ending the containers" },
  { at: API, text: "DELETE etcdmembers" },
];

const PASSAGES: Passage[] = [
  {
    title: "a controller loses its role",
    host: "hv2",
    from: clusterSite(THREE),
    to: clusterSite(THREE, { plain: ["c2"] }),
    controllers: ["c1", "c3"],
    workers: ["w1"],
    steps: [...LEAVING_C2, switched("c2")],
  },
  {
    title: "a controller joins",
    host: "hv2",
    from: clusterSite(THREE, { plain: ["c2"] }),
    to: clusterSite(THREE),
    controllers: CONTROLLERS,
    workers: ["w1"],
    steps: [...joining("c2"), { at: "c2", text: "making the identity" }],
    rejoins: "c2",
  },
  {
    title: "a controller leaves with its VM",
    host: "hv2",
    from: clusterSite(THREE),
    to: clusterSite(THREE, { without: ["c2"] }),
    controllers: ["c1", "c3"],
    workers: ["w1"],
    steps: LEAVING_C2,
  },
];

soakDescribe("with several controllers", () => {
  useCluster(site);
  crashRows(PASSAGES);
});
