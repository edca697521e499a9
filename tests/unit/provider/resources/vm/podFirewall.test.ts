/** The pod firewall is drift that `MicroVm` repairs, also for a member, and never by a restart. */
import { microVmDrift } from "../../../../../src/provider/resources/microVm";
import { decideVmEffect, explainVmChange } from "../../../../../src/provider/resources/vm/decision";
import { path, runningVm, siteVm } from "./changedVm";

const PODS = ["10.244.0.0/16"];
const CLOSES = "kw1: the pod firewall closes 10.244.0.0/16";
const worker = (closedNetworks?: string[]) =>
  siteVm({ runner: path("runner-a"), toplevel: path("system-a"), member: "lab", closedNetworks });

test.each([
  [PODS, { closedNetworks: PODS }, [], undefined],
  [PODS, {}, ["closedNetworks"], CLOSES],
  [PODS, { closedNetworks: PODS, openTaps: ["vm-kw1"] }, ["openTaps"], CLOSES],
  [undefined, { closedNetworks: PODS }, ["closedNetworks"], "kw1: the pod firewall is removed"],
])("a worker that must close %j, with %j, has the drift %j", (closed, found, drift, line) => {
  const [wanted, state] = [worker(closed), runningVm({ member: "lab", ...found })];
  expect(microVmDrift(wanted, state)).toEqual(drift);
  expect(explainVmChange(wanted, state)).toBe(line);
  expect(decideVmEffect(wanted, state).effect).toBe("nothing");
});
