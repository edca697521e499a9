/** What the plan says about a change of `cluster.mirrors`. */
import { explainVmChange } from "../../../../../src/provider/resources/vm/decision";
import { runningVm, siteVm } from "./changedVm";

const mirrors = { "docker.io": "http://a" };
const LIVE = "; containerd restarts, which stops no pod, and pulls docker.io from";

test.each([
  [{}, { mirrors }, `${LIVE} http://a`],
  [{ mirrors }, {}, `${LIVE} the registry`],
  [{ mirrors }, { mirrors }, "the hardware does not"],
  [{}, { mirrors, updatePolicy: "restart" as const }, "; containerd pulls docker.io from http://a"],
])("%j -> %j", (before, wanted, end) => {
  const line = explainVmChange(siteVm(wanted), runningVm(), siteVm(before));
  expect(line?.slice(-end.length)).toBe(end);
});
