/** Sweeps `status` and `restart` with the stale answers of tests/sweep/stalls.ts. */
import { restartCommand } from "../../../src/commands/machines/restart";
import { statusCommand } from "../../../src/commands/status/command";
import { members } from "../../remedies/cluster/site";
import { addApp } from "../../sweep/apps";
import { SweptSite } from "../../sweep/site";
import { STALLS, stallBefore } from "../../sweep/stalls";

let site: SweptSite;
beforeEach(async () => {
  site = await SweptSite.of(members("kc1", "kw1", "kw2"));
  addApp(site.objects, "web", "kw1");
});

const status = () =>
  site.command((terminal, flags) => statusCommand(terminal, { ...flags, json: false }));
const restart = (vm: string) =>
  site.command((terminal, flags) => restartCommand(terminal, [vm], { ...flags, yes: true }));

function crashApp(): void {
  site.objects.all("pods")[0].status = { phase: "Running" };
  site.objects.all("deployments")[0].status = { observedGeneration: 1, replicas: 1 };
}

test("status names the stalled program, and the app that is down behind it", async () => {
  for (const [title, { gains, text }] of await site.sweepStalls(status, crashApp)) {
    expect(gains).toEqual([]);
    expect(text).toContain(`1 fault and 1 warning: ${title}, Deployment shop/web`);
  }
});

test("an add-on without a pod is down, even before the lease is overdue", async () => {
  for (const kind of ["deployments", "replicasets", "pods"]) {
    site.objects.all(kind)[0].metadata.namespace = "flux-system";
  }
  site.objects.all("pods")[0].status = { phase: "Running" };
  const { gains, text } = await status();
  expect(gains).toEqual([]);
  expect(text).toContain("1 warning: Deployment flux-system/web");
});

test("a controller whose probe has met a pause of the API is probed again", async () => {
  const probe = site.machines.guestFacts.bind(site.machines);
  let isPaused = true;
  jest.spyOn(site.machines, "guestFacts").mockImplementation((name) => {
    if (name !== "kc1" || !isPaused) return probe(name);
    isPaused = false;
    return probe(name).filter((line) => !/^k0s\t(api|alarms|members)\t/.test(line));
  });
  const { gains } = await status();
  expect(isPaused).toBe(false);
  expect(gains).toContain("exit code 0");
});

test("a restart is not green", async () => {
  for (const [title, { gains, text }] of await site.sweepStalls(() => restart("kw2"))) {
    expect(gains.filter((one) => one.startsWith("green"))).toEqual([]);
    expect(text).toContain(`${title} is stalled`);
  }
});

test("no pod is evicted until the controller has restarted, as the refusal advises", async () => {
  stallBefore(site.objects, STALLS[0], () => undefined);
  const { text } = await restart("kw1");
  expect(text).toMatch(/kw1 cannot be drained, .* stalled kube-controller-manager[^]*restart kc1/);
  expect(text).toContain("\n  To start it again: ");
  expect(site.objects.evicted).toEqual([]);

  expect((await restart("kc1")).text).toContain("kc1 has restarted");
  // The model has no controller manager that would renew it.
  site.objects.remove("leases", "kube-controller-manager");
  expect((await restart("kw1")).gains).toContain("green: kw1 runs again.");
});
