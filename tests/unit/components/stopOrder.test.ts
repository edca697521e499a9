/** The order in which VMs stop before a reboot of their hypervisor. */
import { vmStopOrder } from "../../../components/hypervisorHost";

test("workers stop before controllers, VMs without a role with the workers", () => {
  expect(
    vmStopOrder([
      { name: "kc1", role: "controller" },
      { name: "kcw1", role: "controller+worker" },
      { name: "kw1", role: "worker" },
      { name: "other" },
    ]),
  ).toEqual(["kw1", "other", "kcw1", "kc1"]);
});

test("a worker with an OSD stops after the workers that may write to it", () => {
  const storage = { name: "kw1", role: "worker", volumes: [{ fsType: "none" }] } as const;
  expect(vmStopOrder([storage, { name: "kw2", role: "worker" }])).toEqual(["kw2", "kw1"]);
});
