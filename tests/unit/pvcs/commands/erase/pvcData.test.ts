/** `purge` names the PVCs whose data may be on the disks that it erases. */
import { ProviderError } from "../../../../../src/base/errors";
import { openWorkerDisks } from "../../../../../src/observation/workerDisks";
import { warnOfPvcData } from "../../../../../src/pvcs/commands/erase/pvcData";
import { resourceToken } from "../../../../../src/commands/pulumi/resources";
import { openStackCluster } from "../../../../../src/commands/stack/cluster";
import {
  MEMBERS,
  NODES,
  VOLUMES,
  clusterWith,
  onNodes,
  volume,
} from "../../../clients/apps/objects";
import { contextOf } from "../../../provider/context";

jest.mock("../../../../../src/observation/workerDisks");
jest.mock("../../../../../src/commands/stack/cluster");

const local = (name: string, node: string, phase?: string) =>
  volume(name, { ...onNodes(node), local: { path: `/${name}` } }, phase);

async function warningFor(vm: string, observe = () => Promise.resolve({ nodes: NODES })) {
  const volumes = [local("data", "kw9"), local("old", "kw9", "Released"), local("web", "kw1")];
  const { objects } = clusterWith({ [VOLUMES]: [...volumes, local("photos", "attic")] });
  const config = { cluster: { name: "prod", members: MEMBERS } };
  const cluster = () => ({ config: config.cluster, objects: () => objects, observe });
  const context = { ...contextOf("urn"), pool: { config, cluster, closed: () => undefined } };
  jest.mocked(openStackCluster).mockReturnValue({ context });
  jest.mocked(openWorkerDisks).mockReturnValue({
    members: MEMBERS,
    nodes: NODES,
    closed: () => undefined,
    findPaths: () => Promise.resolve(new Map([["/web", true]])),
  });
  const said: string[] = [];
  const terminal = {
    note: (text: string) => said.push(text),
    paint: (_: string, text: string) => text,
    during: (_: string, work: () => unknown) => work(),
  };
  const state = { config, resources: [{ type: resourceToken("K0sCluster") }] };
  await warnOfPvcData(terminal, {}, state, vm);
  return said.join("\n");
}

test("the bound and the released volumes of the VM are named", async () => {
  expect((await warningFor("kw9")).split("\n").slice(1)).toEqual([
    "  shop/data: its volume pvc-data on kw9",
    "  shop/old: its released volume pvc-old on kw9",
  ]);
});

test("a VM with another host name may be any former worker", async () => {
  const warning = await warningFor("kw8");
  expect(warning).toContain("shop/photos: its volume pvc-photos on attic");
  expect(warning).not.toContain("shop/web");
});

test("a cluster that does not answer is named", async () => {
  const silent = () => Promise.reject(new ProviderError("guest", "no API answers"));
  expect(await warningFor("kw9", silent)).toMatch(/PVCs was not checked: no API answers/);
});
