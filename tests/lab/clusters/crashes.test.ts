/** Crash rows with one controller: the cluster is founded, and a worker joins and leaves. */
import { NO_CLUSTER, clusterSite, useCluster } from "../cluster";
import { API, crashRows, joining, site, switched } from "./members/crashes";
import type { Passage } from "./members/crashes";

const ONE = { controllers: 1, workers: 1 };

const DRAINING = [
  { at: API, text: "UPDATE nodes w1" },
  { at: API, text: "CREATE pods/eviction web" },
];
const STOPPING_W1 = [
  { at: "w1", text: "stopping k0s" },
  { at: "w1", text: "ending the containers" },
  { at: API, text: "DELETE nodes w1" },
];

const PASSAGES: Passage[] = [
  {
    title: "a worker loses its role",
    host: "hv1",
    from: clusterSite(ONE),
    to: clusterSite(ONE, { plain: ["w1"] }),
    controllers: ["c1"],
    workers: [],
    steps: [...DRAINING, ...STOPPING_W1, switched("w1")],
    drains: true,
  },
  {
    title: "a worker joins",
    host: "hv1",
    from: clusterSite(ONE, { plain: ["w1"] }),
    to: clusterSite(ONE),
    controllers: ["c1"],
    workers: ["w1"],
    steps: joining("w1"),
    rejoins: "w1",
  },
  {
    title: "a worker leaves with its VM",
    host: "hv1",
    from: clusterSite(ONE),
    to: clusterSite(ONE, { without: ["w1"] }),
    controllers: ["c1"],
    workers: [],
    steps: [...DRAINING, ...STOPPING_W1],
    drains: true,
  },
  {
    title: "the cluster is founded",
    host: "hv1",
    from: { ...clusterSite(ONE, { plain: ["c1"], without: ["w1"] }), ...NO_CLUSTER },
    to: clusterSite(ONE, { without: ["w1"] }),
    controllers: ["c1"],
    workers: [],
    steps: [
      switched("c1"),
      { at: "hv1", text: "recording the founder" },
      { at: "c1", text: "creating the cluster" },
      { at: "c1", text: "recording the owner" },
      { at: "c1", text: "recording the cluster" },
      { at: "c1", text: "making the identity" },
    ],
    founds: true,
  },
];

useCluster(site);

crashRows(PASSAGES);
