/** The commands of "Getting started", from a Git URL and two hosts to Ready nodes. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { blocks, read } from "../documents";
import { awaitBuilt, ok, on, releaseHosts, removeVolumes } from "./lab";
import { LIMIT_MS, NewUser } from "./newUser";

jest.setTimeout(2 * LIMIT_MS);

const user = new NewUser();
const [guide = ""] = blocks(read(join("docs", "getting-started.md")), "");
/** On a terminal, the user answers the questions of `init` and `up`. */
const commands = guide
  .trimEnd()
  .replace("URL", user.url)
  .replace("HOSTS", "hv1 hv2 --yes")
  .replace("pulumi up", "pulumi up --yes")
  .split("\n");
const passphrase = commands.filter((command) => command.startsWith("export "));
const later = (...lines: string[]) => user.shell([...passphrase, ...lines]);

/** Real hosts have a gateway, which `init` gives to the VMs. */
const gateway = (verb: "replace" | "del") =>
  Promise.all(["hv1", "hv2"].map((host) => on(host, `ip route ${verb} default via 198.18.0.1`)));

awaitBuilt("k0s");
beforeAll(async () => {
  await releaseHosts();
  await removeVolumes();
  await gateway("replace");
  const template = read(join("templates", "site", "stacks", "prod.yaml"));
  await user.prepare(/name: cilium, version: ([\d.]+)/.exec(template)?.[1] ?? "");
});
afterAll(async () => {
  const steps = ["cancel", "destroy --skip-preview", "stack rm --force"];
  await later(...steps.map((step) => `pulumi ${step} --yes || true`));
  await user.remove();
  await gateway("del");
  await removeVolumes();
});

test("with the step on the hosts, at most six commands lead to Ready nodes", async () => {
  // The lab's hosts already have a bridge and the units of microvm.nix.
  expect(commands.length + 1).toBeLessThanOrEqual(6);
  const [init = "", ...others] = commands;
  const printed = await ok(user.shell([init]));
  expect(printed).toContain("kubectl --kubeconfig kubeconfig get nodes");
  const text = await ok(user.shell(others));
  expect(text).toMatch(/^kw1 +Ready .*\nkw2 +Ready /m);
});

test("the repository has the package, Git has all files, and the preview is empty", async () => {
  const file = (name: string): string => readFileSync(join(user.directory, name), "utf8");
  expect(file("package.json")).toContain('"file:vendor/pulumi-microvm.tgz"');
  expect(await ok(later("git ls-files --others --exclude-standard"))).toBe("");
  await ok(later("pulumi preview --expect-no-changes"));
});
