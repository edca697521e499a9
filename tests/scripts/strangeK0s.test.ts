/** k0s of an imported VM, which other tools have set up: it is taken over as it runs. */
import * as fs from "node:fs";
import { parseGuestFacts } from "../../src/clients/host/facts/guestFacts";
import type { K0sFacts } from "../../src/clients/host/facts/k0sFacts";
import { CA_FINGERPRINT, installStrangeK0s } from "./fakeK0s";
import { Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
});
afterEach(() => box.remove());

const facts = (): K0sFacts | undefined =>
  parseGuestFacts("kc1", box.ask(["guest-probe", "read"]).split("\n"), 0).k0s;

const OWN = { cluster: "production", record: "{}", stack: "prod", project: "microvms" };
const takeOver = (): Ran => box.run("k0s-found", { ...OWN, founds: "no", seconds: "5" });
const NOT_OURS = "fail foreign\tthe unit k0s.service does not come from the module k0s-node";

test("a controller shows its data, and is taken over without a start", () => {
  installStrangeK0s(box, "controller");
  const token = fs.readFileSync(box.path("k0stoken"), "utf8");
  const found = { role: "controller", cluster: "", unit: "active", hasData: true };
  expect(facts()).toMatchObject({ ...found, caFingerprint: CA_FINGERPRINT, isApiReady: true });
  expect(takeOver()).toMatchObject({ code: 0 });
  expect(facts()?.record).toBe("{}");
  expect(facts()?.identity).toBeDefined();
  expect(fs.existsSync(box.path("k0s/starts"))).toBe(false);
  expect(fs.readFileSync(box.path("k0stoken"), "utf8")).toBe(token);
});

test("a worker shows the CA that its kubelet trusts, with the unit of an old k0s-nix", () => {
  installStrangeK0s(box, "worker", "k0sworker");
  expect(facts()).toMatchObject({
    role: "worker",
    unit: "active",
    hasData: true,
    token: "invalid",
    caFingerprint: CA_FINGERPRINT,
  });
});

test("it is not started, and its data is not moved: its unit could found another cluster", () => {
  installStrangeK0s(box, "controller");
  expect(box.run("k0s-set-aside", { reason: "r", only: "" }).output).toContain(NOT_OURS);
  fs.rmSync(box.path("units/k0s.service"));
  expect(takeOver().output).toContain(NOT_OURS);
  const join = { cluster: "production", record: "{}", token: "", seconds: "5" };
  expect(box.run("k0s-join", join).output).toContain(NOT_OURS);
  fs.rmSync(box.path("data/etcd"), { recursive: true });
  expect(box.run("k0s-found", { ...OWN, founds: "yes", seconds: "5" }).output).toContain(NOT_OURS);
  expect(fs.existsSync(box.path("run/k0s-found"))).toBe(false);
  expect(fs.existsSync(box.path("k0stoken"))).toBe(true);
});

test("a cluster of a single node has no etcd, and is none that could be taken over", () => {
  installStrangeK0s(box, "controller");
  fs.appendFileSync(
    box.path("etc/k0s.service"),
    `ExecStart=${box.path("bin/k0s")} controller --single\n`,
  );
  expect(facts()).toBeUndefined();
});

test("a controller shows its configuration to the provider", () => {
  installStrangeK0s(box, "controller");
  box.write("k0s/status", '{"Role":"controller"}\n');
  const [, status = ""] = box.ask(["k0s-status"]).split("\n")[0]?.split("\t") ?? [];
  expect(Buffer.from(status, "base64").toString()).toBe('{"Role":"controller"}');
});
