/** Which clock `status` takes for the age of backups, if hosts are a day behind. */
import { DAY_MS } from "../../src/base/wait";
import { FIRST, hv1, hv2, stack, useMovedVm } from "./movedVm";
import { observeSite } from "./observedSite";
import { OFF } from "./remedies/site";

useMovedVm();

const LATE_DATE = `
[ "$*" != +%s ] || exec /bin/date --date='24 hours ago' +%s
exec /bin/date "$@"
`;

test.each([
  { hv1: "off", hv2: "require", isHv1Late: true, days: -1 },
  { hv1: "off", hv2: "warn", isHv1Late: true, days: 0 },
  { hv1: "off", hv2: "require", isHv1Late: false, days: 0 },
])("the site's time with %j", async (row) => {
  const checked = (name: string, clock: string) => ({ ...FIRST[name], checks: { ...OFF, clock } });
  await stack.up({
    ...FIRST,
    "Hypervisor hv1": checked("Hypervisor hv1", row.hv1),
    "Hypervisor hv2": checked("Hypervisor hv2", row.hv2),
  });
  for (const box of row.isHv1Late ? [hv1, hv2] : [hv2]) box.stub("date", LATE_DATE);
  const observed = await observeSite();
  expect(observed?.hypervisors).toBeDefined();
  expect((observed?.clockOffsetMs ?? 0) / DAY_MS).toBeCloseTo(row.days);
});
