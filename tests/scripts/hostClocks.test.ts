/** Which clock `status` takes for the age of backups, if all hosts are a day behind. */
import { DAY_MS } from "../../base/wait";
import { FIRST, hosts, stack, useMovedVm } from "./movedVm";
import { observeSite } from "./observedSite";
import { OFF } from "./remedies/site";

useMovedVm();

const LATE_DATE = `
[ "$*" != +%s ] || exec /bin/date --date='24 hours ago' +%s
exec /bin/date "$@"
`;

test.each([
  ["warn", -1],
  ["off", 0],
])("with checks.clock: %s, the site's time differs by %d days", async (clock, days) => {
  const checked = (name: string) => ({ ...FIRST[name], checks: { ...OFF, clock } });
  await stack.up({
    ...FIRST,
    "Hypervisor hv1": checked("Hypervisor hv1"),
    "Hypervisor hv2": checked("Hypervisor hv2"),
  });
  hosts.each((box) => box.stub("date", LATE_DATE));
  const observed = await observeSite();
  expect(observed?.hypervisors).toBeDefined();
  expect((observed?.clockOffsetMs ?? 0) / DAY_MS).toBeCloseTo(days);
});
