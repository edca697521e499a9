/** The provider and the units that microvm.nix makes part of `microvm@`. */
import { soakTest } from "../../selection";
import { journalEnd, mutations } from "../journal";
import { answers, bootId, expectNoChanges, on, previewText, up } from "../lab";
import { SiteCopy } from "../site";

const site = new SiteCopy();
// No other test uses the names ku1 and ku2: a removed VM leaves its directory behind.
const ku1 = {
  hypervisor: "hv2",
  profile: "worker",
  ip: "198.18.0.33",
  mac: "02:00:00:00:00:33",
  volumes: { var: { onDelete: "delete" } },
};
const withKu1 = (more: object = {}) => ({ "vms.ku1": { ...ku1, ...more } });

beforeAll(async () => {
  await site.converge(withKu1());
  await on("hv2", "systemctl reset-failed");
});
afterAll(() => site.release());

const link = (name: string) => on("hv2", `readlink /var/lib/microvms/ku1/${name}`);

/** Units may still be stopping when `up` ends. */
const failedUnits = () =>
  on(
    "hv2",
    'while [ -n "$(systemctl list-jobs -q)" ]; do sleep 0.1; done; ' +
      "systemctl list-units --failed --plain -q",
  );

soakTest("after a restart, booted names the new runner", async () => {
  const before = await link("booted");
  await site.set(withKu1({ memory: "200MiB" }));
  await up();
  expect(await link("booted")).not.toBe(before);
  expect(await link("booted")).toBe(await link("current"));
  await expectNoChanges();
});

soakTest("a stale link causes no restart, and the next operation corrects it", async () => {
  await site.set(withKu1({ memory: "204MiB", updatePolicy: "onNextBoot" }));
  await up();
  await on("hv2", "systemctl stop microvm@ku1; systemctl start microvm@ku1");
  await answers("ku1");
  const started = await link("current");
  expect(await link("booted")).not.toBe(started);

  const boot = await bootId("ku1");
  const end = await journalEnd("hv2");
  await site.set(withKu1({ memory: "204MiB", network: { nameservers: ["198.18.0.53"] } }));
  expect(await previewText()).toContain("ku1: live switch, it keeps running");
  await up();
  expect(await bootId("ku1")).toBe(boot);
  expect(await link("booted")).toBe(started);
  expect(await mutations("hv2", end)).toContain(`recording that ku1 was started with ${started}`);
  await expectNoChanges();
});

soakTest("a rename and a removal leave no failed unit", async () => {
  const volumes = { var: { onDelete: "delete", label: "ku1-var" } };
  await site.set({ "vms.ku2": { ...ku1, renamedFrom: "ku1", volumes } });
  await up();
  expect(await failedUnits()).toBe("");
  await site.reset();
  await up();
  expect(await failedUnits()).toBe("");
  await on("hv2", "rm -rf /var/lib/microvms/ku2 /var/lib/pulumi-microvm/shares/ku2.json");
});
