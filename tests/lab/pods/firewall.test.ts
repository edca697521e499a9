/** The pod firewall with real pods. The host of kw1 is the device that uses kw1 as its router. */
import { kubectl } from "../cluster";
import { bootId, expectNoChanges, failing, ok, on, program, until } from "../lab";
import { PodSite } from "./podSite";

const site = new PodSite();
site.use();

const KW1 = "198.18.0.31";
const TAP = "vb-kw1";

const statusOf = (url: string): Promise<string> =>
  on("hv1", `curl -s -o /dev/null -w '%{http_code}' --max-time 5 ${url} || true`);

/** The app runs on kw2, so kw1 needs the tunnel for its node port. */
async function reachesPod(): Promise<boolean> {
  await until("the node port", 120, async () =>
    (await statusOf(`${KW1}:30080`)) === "200" ? true : undefined,
  );
  const pod = await kubectl("kc1", "-n hello get pods -o jsonpath='{.items[0].status.podIP}'");
  await on("hv1", `ip route add ${pod} via ${KW1}`);
  try {
    return (await statusOf(`${pod}:8080`)) === "200";
  } finally {
    await on("hv1", `ip route delete ${pod}`);
  }
}

test("status reports a deleted rule, and up or a start of the VM sets it again", async () => {
  await ok(program("up", "--yes"));
  expect(await reachesPod()).toBe(false);

  await on("hv1", `tc qdisc delete dev ${TAP} clsact`);
  expect(await reachesPod()).toBe(true);
  expect(await failing(program("status"))).toMatch(/kw1 has drifted[^]*pod firewall is missing/);
  expect(await ok(program("up", "--yes"))).toContain("drift MicroVm kw1 openTaps");
  expect(await reachesPod()).toBe(false);
  await expectNoChanges();

  await on("hv1", "systemctl restart microvm@kw1");
  expect(await reachesPod()).toBe(false);
});

test("the switch opens and closes the pods of a running worker", async () => {
  const boot = await bootId("kw1");
  await site.set({ "cluster.podFirewall": false });
  await ok(program("up", "--yes"));
  expect(await reachesPod()).toBe(true);

  // The member applies a new system, and must keep the rule.
  await site.set({ "cluster.mirrors": { "registry.invalid": "https://mirror.invalid" } });
  await ok(program("up", "--yes"));
  expect(await reachesPod()).toBe(false);
  expect(await bootId("kw1")).toBe(boot);
  await expectNoChanges();
});
