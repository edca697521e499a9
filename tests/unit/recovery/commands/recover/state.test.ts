/** The repair of a state removes what is lost, and leaves no reference to it. */
import {
  listUrnsBesideVms,
  withoutLostResources,
} from "../../../../../src/recovery/commands/recover/state";

const urnOf = (type: string, name: string) => `urn:pulumi:prod::site::${type}::${name}`;
const resource = (type: string, name: string, more = {}) => ({
  urn: urnOf(type, name),
  type,
  custom: true,
  ...more,
});
const ours = (kind: string, name: string, inputs = {}, more = {}) =>
  resource(`microvm:index:${kind}`, name, { inputs, ...more });

const HOSTS = JSON.stringify({ hv1: { hostKey: "one" }, hv2: { hostKey: "two" } });
const provider = resource("pulumi:providers:microvm", "hosts", {
  inputs: { hosts: HOSTS, sshKey: { ciphertext: "sealed" } },
  outputs: { hosts: HOSTS },
});
const hv1 = ours("Hypervisor", "hv1", { host: "hv1" });
const hv2 = ours("Hypervisor", "hv2", { host: "hv2" });
const disk = ours("Volume", "kw1-var", { host: "hv1", vm: "kw1", name: "var" });
const kw1 = ours("MicroVm", "kw1", { host: "hv1", name: "kw1" });
const kc1 = ours("MicroVm", "kc1", { host: "hv2", name: "kc1" }, { parent: hv2.urn });
const cluster = ours("K0sCluster", "cluster");
const ownApi = resource("pulumi:providers:kubernetes", "own", { dependencies: [cluster.urn] });
const otherApi = resource("pulumi:providers:kubernetes", "other");
const ownMap = resource("kubernetes:core/v1:ConfigMap", "a", { provider: `${ownApi.urn}::1` });
const otherMap = resource("kubernetes:core/v1:ConfigMap", "b", { provider: `${otherApi.urn}::2` });
const MACHINES = [provider, hv1, hv2, disk, kw1, kc1];

const stateOf = (resources: object[]) => ({
  version: 3,
  deployment: { secrets_providers: { type: "passphrase" }, resources },
});

function repaired(resources: object[], losses = {}): unknown {
  const none = { lostHosts: [], lostVms: [], endsCluster: false, hosts: HOSTS, cluster: undefined };
  return JSON.parse(
    withoutLostResources(JSON.stringify(stateOf(resources)), { ...none, ...losses }),
  );
}

test("a user's resource outlives the lost VM that it refers to", () => {
  const record = (more: object) => resource("dns:index:Record", "api", more);
  const before = record({
    parent: kc1.urn,
    deletedWith: kc1.urn,
    dependencies: [kc1.urn, kw1.urn],
    propertyDependencies: { address: [kc1.urn] },
  });
  const after = record({ dependencies: [kw1.urn], propertyDependencies: { address: [] } });
  expect(repaired([...MACHINES, cluster, before], { lostHosts: ["hv2"] })).toEqual(
    stateOf([provider, hv1, disk, kw1, cluster, after]),
  );
});

test("a lost VM on a surviving host takes its volumes along", () => {
  expect(repaired(MACHINES, { lostVms: ["kw1"] })).toEqual(stateOf([provider, hv1, hv2, kc1]));
});

test("the end of the cluster spares the machines, and the objects of another cluster", () => {
  const all = [...MACHINES, cluster, ownApi, otherApi, ownMap, otherMap];
  expect(repaired(all, { endsCluster: true })).toEqual(stateOf([...MACHINES, otherApi, otherMap]));
});

test("only the provider of this site gets a new host key, and it keeps its secrets", () => {
  const other = resource("pulumi:providers:microvm", "far", { inputs: { hosts: '{"hv9":{}}' } });
  const hosts = HOSTS.replace("two", "new");
  const inputs = { hosts, sshKey: { ciphertext: "sealed" } };
  expect(repaired([provider, other], { hosts })).toEqual(
    stateOf([{ ...provider, inputs, outputs: { hosts } }, other]),
  );
});

test("a run for one VM leaves alone all but its host, its volumes and their provider", () => {
  const state = JSON.stringify(stateOf([...MACHINES, cluster]));
  expect(listUrnsBesideVms(state, [{ name: "kw1", host: "hv1" }])).toEqual(
    [hv2, kc1, cluster].map(({ urn }) => urn),
  );
});
