/** vhost-net changes the runner, but neither the system nor the hash of the hardware. */
import { microVmDrift } from "../../../../../src/provider/resources/microVm";
import { vmChange } from "../../../../../src/provider/resources/k0sNode/vm";
import {
  decideVmEffect,
  explainVmChange,
  planVmChange,
} from "../../../../../src/provider/resources/vm/decision";
import { path, runningVm, siteVm } from "./changedVm";

const before = siteVm({ runner: path("runner-a"), toplevel: path("system-a") });
const wanted = { ...before, runner: path("runner-b"), vhost: true };
const LATER = "vhost-net is on from its next start";

test.each([
  ["a VM", wanted, runningVm()],
  ["a VM with updatePolicy: restart", siteVm({ ...wanted, updatePolicy: "restart" }), runningVm()],
  ["a guest that reports no system", wanted, runningVm({ system: "" })],
])("%s keeps running, and has no drift afterwards", (_, inputs, state) => {
  expect(decideVmEffect(inputs, state).effect).toBe("nothing");
  expect(explainVmChange(inputs, state, before)).toContain(`kw1: ${LATER}`);
  expect(planVmChange(inputs, state, before).effect).toBe("nextStart");
  const installed = { ...state, runner: inputs.runner };
  expect([microVmDrift(inputs, installed), explainVmChange(inputs, installed, inputs)]).toEqual([
    [],
    undefined,
  ]);
});

test("a member of a cluster only gets the runner", () => {
  const state = runningVm({ member: "lab" });
  expect(vmChange({ wanted: { ...wanted, member: "lab" }, state })).toBe("install");
});

test("a live switch leaves it for later, and a restart applies it", () => {
  const state = runningVm();
  const switched = explainVmChange({ ...wanted, toplevel: path("system-b") }, state, before);
  expect(switched).toMatch(new RegExp(`live switch.*; ${LATER}`));
  expect(explainVmChange({ ...wanted, restart: "1" }, state, before)).toBe(
    "kw1: restarts: `restart` was changed",
  );
});

test("a guest that reports no system restarts for another one", () => {
  const installed = runningVm({ system: "", runner: wanted.runner, stale: true });
  expect(decideVmEffect(wanted, installed).effect).toBe("restart");
});
