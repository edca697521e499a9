/** The template's workflows on the real Gitea and its runner. The tests build on each other. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { labEnvironment } from "../../../dev/lab/stack/environment";
import { SITE_FILE } from "../../../dev/lab/walkthrough/repository";
import { soakDescribe } from "../../selection";
import { execute, leftOn, ok, on, until } from "../lab";
import { ONLY_KW2 } from "../site";
import { ForgeRepository, WORKFLOWS } from "./forgeRepository";
import type { ForgeRun } from "./forgeRepository";

const VOLUME = "vms.kw2.volumes.data";
const IMAGE = "/var/lib/microvms/kw2/data.img";
const WAIT_SECONDS = 600;
/** Gitea and its runner may have to be built. */
const SET_UP_MS = 3_600_000;

soakDescribe("the workflows", () => {
  const repository = new ForgeRepository();
  /** While the file `gate` exists, an `up` and the tests of a copy wait. They create `reached`. */
  const gate = join(repository.root, "gate");
  const reached = join(repository.root, "reached");
  const waitAtGate = `touch ${reached}; while [ -e ${gate} ]; do sleep 1; done`;
  let firstCommit = "";
  let pullRequest = 0;

  const pulumi = (...words: string[]) => execute("pulumi", "--cwd", repository.directory, ...words);
  const setVariable = (name: string, value = "") =>
    repository.api("POST", `/actions/variables/${name}`, { value });
  const setSecret = (name: string, data = "") =>
    repository.api("PUT", `/actions/secrets/${name}`, { data });
  const destroy = (ref: string, stack: string) =>
    repository.trigger("destroy.yml", () =>
      repository.api("POST", "/actions/workflows/destroy.yml/dispatches", {
        ref,
        inputs: { stack },
      }),
    );

  async function stackNames(): Promise<string[]> {
    const listed: unknown = JSON.parse(await pulumi("stack", "ls", "--json"));
    return z
      .array(z.object({ name: z.string() }))
      .parse(listed)
      .map(({ name }) => name);
  }

  /** Opens a pull request for the edited files, and waits for its preview. */
  async function propose(branch: string): Promise<void> {
    await repository.git("switch", "--quiet", "--create", branch);
    await repository.push(branch);
    const preview = await repository.trigger("preview.yml", async () => {
      const pull = { head: branch, base: "main", title: branch };
      const answer: unknown = JSON.parse(await repository.api("POST", "/pulls", pull));
      pullRequest = z.object({ number: z.number() }).parse(answer).number;
    });
    await repository.ends(preview, "success");
  }

  function merge(): Promise<ForgeRun> {
    return repository.trigger("apply.yml", () =>
      repository.api("POST", `/pulls/${pullRequest}/merge`, { Do: "merge" }),
    );
  }

  async function comments(): Promise<string[]> {
    const list = z.array(z.object({ body: z.string() }));
    return (await repository.get(`/issues/${pullRequest}/comments`, list)).map(({ body }) => body);
  }

  async function checkOutMain(): Promise<void> {
    await repository.git("switch", "--quiet", "main");
    await repository.git("pull", "--quiet", "--ff-only", "origin", "main");
  }

  /** Returns the run that the action starts, when it waits at the gate. */
  async function holdAtGate(action: () => Promise<ForgeRun>): Promise<ForgeRun> {
    rmSync(reached, { force: true });
    writeFileSync(gate, "");
    const run = await action();
    await until("the gate", WAIT_SECONDS, async () => {
      if (!existsSync(reached)) throw new Error(await repository.logOf(run));
      return true;
    });
    return run;
  }

  /** The site `prod` has one VM on hv2, and `dev` has one copy with one VM on hv1. */
  function writeSites(): void {
    repository.pointAtLab();
    const lab = repository.read(SITE_FILE);
    repository.edit({
      "hypervisors.hv2": undefined,
      "hypervisors.hv1.shared": true,
      copies: { count: 1, addressStep: 1 },
      vms: { web: { hypervisor: "hv1", profile: "worker", ip: "198.18.0.51" } },
    });
    repository.write("stacks/dev.yaml", repository.read(SITE_FILE));
    repository.write(SITE_FILE, lab);
    repository.edit(ONLY_KW2);
  }

  function writeGates(): void {
    const wait = `require("node:child_process").execSync(${JSON.stringify(waitAtGate)});`;
    const isUp = 'runtime.getStack() === "prod" && !runtime.isDryRun()';
    const program = `const { runtime } = require("@pulumi/pulumi");\nif (${isUp}) ${wait}\n`;
    repository.write("index.js", program + repository.read("index.js"));
    repository.replace(`${WORKFLOWS}/copy.yml`, /kubectl wait .*/, waitAtGate);
  }

  beforeAll(async () => {
    await repository.makeByNix();
    await repository.install();
    writeSites();
    writeGates();
    for (const stack of ["dev", "prod"]) await pulumi("stack", "init", stack);
    await repository.startForge();
  }, SET_UP_MS);
  afterAll(async () => {
    rmSync(gate, { force: true });
    await repository.forge.stop();
    await repository.remove();
  });

  test("before the set-up, a push starts no job", async () => {
    const apply = await repository.trigger("apply.yml", () => repository.push("The site"));
    await repository.ends(apply, "skipped");
    firstCommit = (await repository.git("rev-parse", "HEAD")).trim();
    await ok(repository.pulumi(["up", "--yes", "--skip-preview"]));
    const lab = labEnvironment();
    await setSecret("PULUMI_CONFIG_PASSPHRASE", lab["PULUMI_CONFIG_PASSPHRASE"]);
    await setSecret("PULUMI_MICROVM_PLAN_KEY", "0123456789abcdef".repeat(4));
    await setVariable("PULUMI_BACKEND_URL", lab["PULUMI_BACKEND_URL"]);
  });

  test("a pull request gets its plan as a comment, and its merge is applied", async () => {
    const volume = { size: "16MiB", fsType: "none", onDelete: "delete" };
    repository.edit({ [VOLUME]: volume });
    await propose("volume");
    expect(await comments()).toEqual([expect.stringMatching(/kw2.*data/)]);
    const log = await repository.ends(await merge(), "success");
    expect(log).toContain(`The plan is the one of pull request ${pullRequest}.`);
    await on("hv2", `test -e ${IMAGE}`);
    expect(await stackNames()).toEqual(["dev", "prod"]);
  });

  test("a branch that is behind main gets the plan of its merge", async () => {
    await repository.git("switch", "--quiet", "--detach", firstCommit);
    repository.edit({ "profiles.worker.memory": "256MiB" });
    await propose("memory");
    const [comment] = await comments();
    expect(comment).toMatch(/192MiB.*256MiB/);
    expect(comment).not.toMatch(/kw2.data|data\.img/);
  });

  test("a cancelled apply leaves the lock of the stack, and its rerun removes it", async () => {
    const apply = await holdAtGate(merge);
    await repository.press("cancel", apply);
    await repository.ends(apply, "cancelled");
    const refused = await repository.pulumi(["refresh", "--yes", "--skip-preview"]);
    expect(refused.text).toContain("the stack is currently locked");
    await repository.press("rerun", apply);
    await until(
      "the takeover",
      WAIT_SECONDS,
      async () =>
        (await repository.logOf(apply)).includes("An earlier job of prod was killed") || undefined,
    );
    rmSync(gate);
    await repository.ends(apply, "success");
    await checkOutMain();
    await ok(repository.pulumi(["preview", "--expect-no-changes"]));
    expect(await stackNames()).toEqual(["dev", "prod"]);
  });

  test("the runs of a pull request share one copy in turn, also if one is cancelled", async () => {
    await setVariable("COPIES_STACK", "dev");
    for (const name of ["cluster", "bug"]) {
      await repository.api("POST", "/labels", { name, color: "#000000" });
    }
    await propose("tested");
    const labels = `/issues/${pullRequest}/labels`;
    const addLabel = (name: string) =>
      repository.trigger("copy.yml", () => repository.api("POST", labels, { labels: [name] }));
    const first = await holdAtGate(() => addLabel("cluster"));
    await repository.ends(await addLabel("bug"), "skipped");
    // The API knows the label `bug` by its number.
    const removal = await repository.trigger("copy.yml", () =>
      repository.api("DELETE", `${labels}/2`),
    );
    await repository.ends(removal, "skipped");

    const second = await repository.trigger("copy.yml", () => repository.push("More"));
    // Gitea 1.26 holds the run back by itself.
    await until("the second run waits", WAIT_SECONDS, async () => {
      const { status } = await repository.get(
        `/actions/runs/${second.id}`,
        z.object({ status: z.string() }),
      );
      const waits = `run ${first.run_number} of copy.yml has not ended`;
      return status === "waiting" || (await repository.logOf(second)).includes(waits) || undefined;
    });
    rmSync(reached);
    await repository.press("cancel", first);
    await until("the tests of the second run", WAIT_SECONDS, () =>
      Promise.resolve(existsSync(reached) || undefined),
    );
    rmSync(gate);
    const log = await repository.ends(second, "success");
    expect(log.match(/dev-1 of ci-pr-\d+ was removed|dev-1 is up/g)).toEqual([
      `dev-1 of ci-pr-${pullRequest} was removed`,
      "dev-1 is up",
      `dev-1 of ci-pr-${pullRequest} was removed`,
    ]);
    expect(await repository.ends(first, "cancelled")).not.toContain("copy comment");
    expect((await comments()).at(-1)).toMatch(/Tests in a temporary cluster .*: passed/);
    expect(await leftOn("hv1")).toBe("");
    expect(await stackNames()).toEqual(["dev", "prod"]);
  });

  test("destroy is skipped for another branch, and for another name", async () => {
    await repository.ends(await destroy("tested", "prod"), "skipped");
    await repository.ends(await destroy("main", "dev"), "skipped");
  });

  test("destroy respects a protect that is only in the site file", async () => {
    await checkOutMain();
    repository.edit({ [`${VOLUME}.protect`]: true });
    // No `apply` brings it into the state.
    await repository.push("Protect the data [skip ci]");
    const refused = await destroy("main", "prod");
    expect(await repository.ends(refused, "failure")).toContain(
      "the site of prod protects kw2.data",
    );
    await on("hv2", `test -e ${IMAGE}`);
    await on("kw2", "true");

    // The remedy. A rerun reads the newest site file, not that of its commit.
    repository.edit({ [`${VOLUME}.protect`]: undefined });
    await repository.push("Let the data go [skip ci]");
    await repository.press("rerun", refused);
    expect(await repository.ends(refused, "success")).toContain("prod is destroyed.");
    await on("hv2", `test ! -e ${IMAGE}`);
    expect(await leftOn("hv2")).toBe("");
  });
});
