/** `pulumi-microvm copy` with the real Pulumi, beside a lasting stack. */
import { readFileSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { CopiesProject } from "../../../dev/lab/stack/copies";
import { readLabSite } from "../../../dev/lab/stack/site";
import { WITHOUT_PASSPHRASE } from "../../../dev/lab/standIns/keyService";
import { sample } from "../../sample";
import { soakDescribe, soakTest } from "../../selection";
import { GITEA_CHART, LabGitOps, giteaChart, labChart } from "../gitOpsSite";
import { shortenSilence } from "../heartbeats";
import { Gate, send, terminate } from "../kill";
import { MAIN, awaitBuilt, failing, lab, ok, on, start } from "../lab";

const project = new CopiesProject();
const HOSTS = ["hv1", "hv2"];
const ODD = "-a 'b' \"c\" $(false) `d`\n\u202e<{%é";
const YES = ["--yes", "--skip-preview"];
const vm = (hypervisor: string, ip: string) => ({ hypervisor, profile: "worker", ip });
/** One VM without a cluster. */
const SMALL = { cluster: undefined, gitops: undefined, vms: { web: vm("hv1", "198.18.0.51") } };

/** Copy 1 has 198.18.0.81 and .82, and copy 2 the next two. */
const BALANCED = {
  "gitops.seeds.cilium": { chart: labChart("cilium") },
  "cluster.loadBalancer": { range: "198.18.0.81 - 82" },
};

const copy = (...words: string[]) => lab(["exec", ...project.copy(...words)]);
const pulumi = (...words: string[]) => ok(lab(["exec", ...project.pulumi(...words)]));
const kubectl = (file: string | null, ...words: string[]) =>
  lab(["exec", "kubectl", `--kubeconfig=${file ?? ""}`, ...words]);

async function result(verb: string, ...words: string[]): Promise<unknown> {
  const ended = copy(verb, "--json", ...words);
  await ok(ended);
  return JSON.parse((await ended).stdout);
}
const entry = z.looseObject({ stack: z.string(), holder: z.string().nullable() });
const taken = entry.extend({ expires: z.string(), kubeconfig: z.string().nullable() });
const take = async (holder: string, ...options: string[]) =>
  taken.parse(await result("up", ...options, "--", holder));

async function holders(): Promise<Record<string, string | null>> {
  const all = z.array(entry).parse(await result("list"));
  return Object.fromEntries(all.map(({ stack, holder }) => [stack, holder]));
}

/** Runs the command that a message ends with. */
function follow(message: string): Promise<string> {
  const line = [...message.matchAll(/run: (pulumi.*)/g)].at(-1)?.[1] ?? "false";
  const command = line.replace(/^pulumi-microvm/, `node ${MAIN}`);
  const words = project.command("PULUMI_SKIP_CONFIRMATIONS=true", "bash", "-c", command);
  return ok(lab(["exec", ...words]));
}

function expire(stack: string, holder: string): Promise<string> {
  const lease = JSON.stringify({ holder, expires: "2020-01-01T00:00:00Z" });
  return pulumi("stack", "tag", "set", "pulumi-microvm:lease", lease, "-s", stack);
}

/** Runs shell code once, before the first `pulumi` whose arguments match the pattern. */
function onceBefore(pattern: string, code: string): void {
  const mark = join(project.root, `once-${Date.now()}`);
  project.before("pulumi", `case "$*" in ${pattern}) mkdir ${mark} 2>&- && { ${code}; } ;; esac`);
}

const links = () => Promise.all(HOSTS.map((host) => on(host, "ls /sys/class/net")));
let linksBefore: string[];

async function expectNothingLeft(): Promise<void> {
  const places = "/var/lib/microvms /var/lib/pulumi-microvm /run/pulumi-microvm";
  const search =
    `{ find ${places} /nix/var/nix/gcroots /etc/systemd /run/systemd/system -printf '%p %l\\n'; ` +
    "grep -rI '' /var/lib/pulumi-microvm; systemctl list-units -q 'microvm*'; } 2>&1 | " +
    "grep -E '(dev|lab)-[12]\\b' || true";
  expect(await Promise.all(HOSTS.map((host) => on(host, search)))).toEqual(["", ""]);
  expect(await links()).toEqual(linksBefore);
  expect(await stackNames()).toEqual(["dev", "dev-3"]);
}

async function stackNames(): Promise<string[] | null> {
  return (await pulumi("stack", "ls", "--json")).match(/(?<="name": ")[^"]+/g);
}

const expectLastingUnchanged = () => pulumi("preview", "--expect-no-changes", "-s", "dev-3");
const authorityIn = (file: string | null) =>
  /certificate-authority-data\W+(\w+)/.exec(readFileSync(file ?? "", "utf8"))?.[1];

awaitBuilt("k0s");
beforeAll(async () => {
  await project.make();
  // The lasting stack has a name that a copy could have.
  const vms = { db: vm("hv1", "198.18.0.71") };
  project.setSite("dev-3", { ...SMALL, vms, copies: undefined, onDestroy: "erase" });
  project.setSite("dev", BALANCED);
  // Each command makes several stacks, and each of them would derive a key from the passphrase.
  // guides/firstWeek and cli/workflows have copies with one.
  for (const stack of ["dev", "dev-3"]) await pulumi("stack", "init", WITHOUT_PASSPHRASE, stack);
  await project.commit();
  await pulumi("up", ...YES);
  linksBefore = await links();
});
afterEach(() => project.before("pulumi", ""));
afterAll(() => project.remove());

soakDescribe("two clusters", () => {
  let first: z.infer<typeof taken>;
  let second: typeof first;
  const charts = new LabGitOps();
  beforeAll(() => charts.serve(join(GITEA_CHART, "..", "cilium")));
  afterAll(() => charts.close());

  test("come up at once beside a lasting stack, and the checkout stays as it is", async () => {
    [first, second] = await Promise.all([take("pr-17"), take(ODD)]);
    expect([first.stack, second.stack].sort()).toEqual(["dev-1", "dev-2"]);
    expect(await holders()).toEqual({ [first.stack]: "pr-17", [second.stack]: ODD });
    for (const { kubeconfig } of [first, second]) {
      expect(await ok(kubectl(kubeconfig, "get", "nodes"))).toMatch(/^kw1 +Ready/m);
      expect(statSync(kubeconfig ?? "").mode & 0o777).toBe(0o600);
    }
    expect(authorityIn(first.kubeconfig)).not.toBe(authorityIn(second.kubeconfig));
    await expectLastingUnchanged();
    expect(await project.git("status", "--porcelain")).toBe("");
    expect(await pulumi("stack", "--show-name")).toBe("dev-3\n");
  });

  test("have their own ranges for Services, which the lasting stack cannot take", async () => {
    const pool = ["ciliumloadbalancerippool/load-balancer", "-ojsonpath={.spec.blocks[*].start}"];
    const ranges: Record<string, string> = {};
    for (const { stack, kubeconfig } of [first, second]) {
      ranges[stack] = (await kubectl(kubeconfig, "get", ...pool)).stdout.trim();
    }
    expect(ranges).toEqual({
      "dev-1": "198.18.0.81 198.18.0.82",
      "dev-2": "198.18.0.83 198.18.0.84",
    });

    const node = { ...vm("hv1", "198.18.0.81"), profile: "controller", role: "controller+worker" };
    project.setSite("dev-3", {
      copies: undefined,
      onDestroy: "erase",
      vms: { db: vm("hv1", "198.18.0.71"), node },
      "cluster.loadBalancer": { range: "198.18.0.84-85" },
    });
    const text = await failing(lab(["exec", ...project.pulumi("preview", "-s", "dev-3")])).finally(
      () => project.git("checkout", "stacks/dev-3.yaml"),
    );
    const range = "cluster.loadBalancer.range";
    expect(text).toContain(`VM node: 198.18.0.81 is used by ${range} of stack dev-1 `);
    expect(text).toContain(`${range}: 198.18.0.84 is used by ${range} of stack dev-2 `);
  });

  test("leave no copy for a third holder, who learns holders and expiry", async () => {
    const text = await failing(copy("up", "pr-19"));
    expect(text).toContain("no temporary cluster of dev is free");
    expect(text).toContain(`${first.stack}: held by pr-17 until ${first.expires}`);
    expect(text).toContain(`' until ${second.expires}`);
  });

  test("down frees a number, and its next holder gets a new CA and no data", async () => {
    const authority = authorityIn(second.kubeconfig);
    await ok(kubectl(second.kubeconfig, "create", "namespace", "earlier"));
    expect(await result("down", "--", ODD)).toEqual({ removed: [second.stack] });
    const next = await take("pr-19");
    expect(next.stack).toBe(second.stack);
    expect(authorityIn(next.kubeconfig)).not.toBe(authority);
    expect(await ok(kubectl(next.kubeconfig, "get", "namespaces"))).not.toContain("earlier");
  });

  test("sweep and down leave nothing, also with another site, or a broken one", async () => {
    project.setSite("dev", { ...SMALL, "hypervisors.hv2": undefined });
    await expire(first.stack, "pr-17");
    const swept = await result("sweep");
    expect(swept).toEqual({ removed: [first.stack], failed: [], skipped: [] });
    project.write("stacks/dev.yaml", "vms: [");
    expect(await ok(copy("down", "pr-19"))).toContain("is removed without the site");
    project.setSite("dev", SMALL);
    await expectNothingLeft();
    expect(readdirSync(project.directory).filter((name) => /dev-[12]/.test(name))).toEqual([]);
    await expectLastingUnchanged();
  });
});

describe("a copy of one VM", () => {
  const NOTE = "/var/lib/microvms/dev-1-web/etc/note";
  const hasNote = async () => (await on("hv1", `ls ${NOTE} 2>&- || true`)) !== "";
  async function takeWithNote(holder: string) {
    const one = await take(holder);
    await on("hv1", `touch ${NOTE}`);
    return one;
  }
  beforeEach(() => project.setSite("dev", SMALL));
  afterEach(expectNothingLeft);

  soakTest("of a killed job is erased by the sweep after its expiry", async () => {
    const gate = new Gate("hv1");
    await gate.install();
    try {
      await gate.stopAt(1, "dev-1-web");
      const running = start(["exec", ...project.copy("up", "--", ODD)]);
      expect(await gate.reached(running)).toBe(true);
      expect(await failing(copy("down", "--", ODD))).toContain("another command works for");
      send(-running.pid, "SIGKILL");
      await running.ended;
    } finally {
      await gate.remove();
    }
    await expire("dev-1", ODD);
    await shortenSilence(pulumi);
    expect(await result("sweep")).toMatchObject({ removed: ["dev-1"], failed: [] });
    await expectLastingUnchanged();
  });

  test("is erased after its expiry, and passes no data on to its next holder", async () => {
    const { stack } = await takeWithNote(ODD);
    await expire(stack, ODD);
    expect(await take("b")).toMatchObject({ stack });
    expect(await hasNote()).toBe(false);
    await ok(copy("down", "b"));
    await expectLastingUnchanged();
  });

  soakTest("is updated and extended by its holder, and built anew after a rebase", async () => {
    const before = await takeWithNote("a");
    await project.commit();
    const after = await take("a");
    expect(after).toMatchObject({ stack: "dev-1", kubeconfig: null });
    expect(Date.parse(after.expires)).toBeGreaterThan(Date.parse(before.expires));
    expect(await hasNote()).toBe(true);
    await pulumi("preview", "--expect-no-changes", "-s", "dev-1", "--config-file=Pulumi.dev.yaml");
    await project.commit("--amend");
    expect(await ok(copy("up", "a"))).toContain("dev-1 is built anew");
    expect(await hasNote()).toBe(false);
    await ok(copy("down", "a"));
  });

  soakTest("whose removal was killed is built anew, or removed by the next sweep", async () => {
    await takeWithNote("a");
    onceBefore('"stack rm"*=dev-1', "kill -9 $PPID; exit");
    await failing(copy("down", "a"));
    expect(await ok(copy("up", "a", "--unlock"))).toContain("its removal has begun");
    expect(await hasNote()).toBe(false);
    onceBefore('"stack rm"*=dev-1', "exit 1");
    await failing(copy("down", "a"));
    expect(await result("sweep")).toMatchObject({ removed: ["dev-1"] });
  });

  soakTest("without a stack stays its holder's, and then passes nothing on", async () => {
    const long = "a".repeat(201);
    await takeWithNote(long);
    await pulumi("stack", "rm", "--yes", "--force", "dev-1");
    expect(await ok(copy("up", "b"))).toMatch(/hv1 has it as held by "a+"[^]*dev-2 is up/);
    expect(await hasNote()).toBe(true);
    expect(await take(long)).toMatchObject({ stack: "dev-1" });
    expect(await hasNote()).toBe(false);
    for (const holder of [long, "b"]) await ok(copy("down", holder));
  });

  soakTest("is removed without a host that has no VM of it, whose claim goes later", async () => {
    await take("a");
    project.setSite("dev", { ...SMALL, "hypervisors.hv2.maintenance": true });
    expect(await ok(copy("down", "a"))).toMatch(/skipped hv2[^]*except for its record on hv2/);
    project.setSite("dev", SMALL);
    expect(await result("down", "a")).toEqual({ removed: ["dev-1"] });
  });

  soakTest("releases its locks if the job is cancelled", async () => {
    const running = start(["exec", ...project.copy("up", "a")]);
    // The preview prints steps too.
    await running.printed(/(?<!plan: )step 1 of \d+: /);
    send(-running.pid, "SIGINT");
    await running.ended;
    expect(await stackNames()).toEqual(["dev", "dev-1", "dev-3"]);
    await ok(copy("down", "a"));
  });

  soakTest("is erased with the resources that the user's program has added", async () => {
    const file = join(project.root, "record");
    const program = readFileSync(join(project.directory, "index.js"), "utf8");
    const args = JSON.stringify({ create: `echo made >${file}`, delete: `echo gone >${file}` });
    const added = `new (require("@pulumi/command").local.Command)("record", ${args});\n`;
    project.write("index.js", program + added);
    await take("a").finally(() => project.write("index.js", program));
    await ok(copy("down", "a"));
    expect(readFileSync(file, "utf8")).toBe("gone\n");
  });

  soakTest("is not what a tag makes of a lasting stack", async () => {
    await expire("dev-3", "a");
    const text = await failing(copy("sweep"));
    expect(text).toContain("hv1 has objects of dev-3 that were not created as a temporary cluster");
    await follow(text);
    await expectLastingUnchanged();
  });
});

/** The program is empty here, so that only the leases take time. */
describe("the lease", () => {
  beforeAll(() => {
    project.setSite("dev", { ...SMALL, "hypervisors.hv2": undefined });
    project.write("index.js", "");
  });
  afterAll(() => project.git("checkout", "index.js"));

  /** All callers try to create dev-1 at the same moment. */
  async function race(): Promise<void> {
    const place = join(project.root, `race-${Date.now()}`);
    const wait = `until [ $(ls ${place} | wc -l) -ge 3 ]; do sleep 0.02; done`;
    const meet = `mkdir -p ${place}/$PPID; timeout 60 sh -c '${wait}'`;
    project.before("pulumi", `case "$*" in "stack init"*=dev-1) ${meet} ;; esac`);
    const ended = await Promise.all(["a", "a", "b", "c"].map((one) => copy("up", "--json", one)));
    const won = ended.flatMap((one) => (one.code === 0 ? entry.parse(JSON.parse(one.stdout)) : []));
    const lost = ended
      .filter(({ code }) => code !== 0)
      .map(({ text }) => /another command|no temporary cluster of dev/.exec(text)?.[0] ?? text);
    expect(lost.sort()).toEqual(["another command", "no temporary cluster of dev"]);
    expect(won.map(({ stack }) => stack).sort()).toEqual(["dev-1", "dev-2"]);
    expect(await holders()).toEqual(Object.fromEntries(won.map((one) => [one.stack, one.holder])));
    await Promise.all(["a", "b", "c"].map((one) => ok(copy("down", one))));
    expect(await holders()).toEqual({});
  }

  test("gives each number to one caller, and no holder two, with files as the backend", race);

  soakTest("does the same with S3", async () => {
    const store = start(["object-store", join(project.root, "s3")], "", 0);
    const { settings } = project;
    try {
      await store.printed(/^PULUMI_BACKEND_URL=\S+$/m);
      project.settings = store.text().match(/^[A-Z_]+=.*/gm) ?? [];
      await pulumi("stack", "init", "--no-select", WITHOUT_PASSPHRASE, "dev");
      await race();
    } finally {
      project.settings = settings;
      await terminate(store);
    }
  });

  soakTest("is deployed although a loser's lock leaves S3 while up reads it", async () => {
    const lines = [
      "error: 2 errors occurred:",
      "    1) operation error S3: GetObject, https response error StatusCode: 404, NoSuchKey",
      "    2) NotFound",
    ];
    onceBefore('"up "*', `echo '${lines.join("\n")}' >&2; exit 1`);
    expect(await take("a")).toMatchObject({ stack: "dev-1" });
    await ok(copy("down", "a"));
  });

  test("of a new holder survives a sweep that has read the expired one", async () => {
    await take("a");
    await expire("dev-1", "a");
    onceBefore('"stack init"*lock*', `${project.copy("up", "b").join(" ")} >&2`);
    expect(await result("sweep")).toMatchObject({ removed: [], failed: [] });
    expect(await result("down", "b")).toEqual({ removed: ["dev-1"] });
  });

  soakTest("that a killed command did not write leaves no stack after a sweep", async () => {
    onceBefore('"stack tag set"*=dev-1', "kill -9 $PPID; exit");
    await failing(copy("up", "a"));
    await shortenSilence(pulumi);
    expect(await result("sweep")).toEqual({ removed: [], failed: [], skipped: [] });
    await expectNothingLeft();
  });

  soakTest("of a killed command is not taken over during a plain pulumi up", async () => {
    onceBefore('"up "*', "kill -9 $PPID; exit");
    await failing(copy("up", "a"));
    await shortenSilence(pulumi);
    project.write("index.js", 'console.log("it runs"); setTimeout(() => {}, 600_000);');
    const up = project.pulumi("up", ...YES, "-s", "dev-1", "--config-file=Pulumi.dev.yaml");
    const running = start(["exec", ...up]);
    try {
      await running.printed(/it runs/);
      expect(await failing(copy("down", "a"))).toMatch(/dev-1 is locked[^]*Wait for it/);
    } finally {
      project.write("index.js", "");
      send(-running.pid, "SIGKILL");
      await running.ended;
    }
    await ok(copy("down", "a", "--unlock"));
    await expectNothingLeft();
  });

  const KILL_POINTS = [
    ["the list", '"stack ls"*'],
    ["the stack", '"stack init"*=dev-1'],
    ["the tag", '"stack tag set"*=dev-1'],
    ["the up", '"up "*'],
    ["the release of the lock", '"stack rm"*'],
  ];
  soakTest.each(sample("copy up", KILL_POINTS, 2))(
    "is cleaned up after a kill before %s",
    async (_, pattern) => {
      onceBefore(pattern, "kill -9 $PPID; exit");
      await failing(copy("up", "a"));
      await shortenSilence(pulumi);
      await ok(copy("down", "a"));
      await expectNothingLeft();
    },
  );
});

soakDescribe("a copy with Flux", () => {
  const charts = new LabGitOps();
  awaitBuilt("flux");
  awaitBuilt("gitea");
  afterAll(() => charts.close());

  test("gets the secrets of dev, and follows a pull request, also after a rebase", async () => {
    await charts.serve(GITEA_CHART);
    await ok(lab(["gitops", project.directory]));
    project.setSite("dev", {
      gitops: readLabSite().get("gitops"),
      "gitops.tree": "..",
      "gitops.seeds.gitea.chart": giteaChart(),
      "vms.kw1.volumes": { osd: { size: "16MiB", fsType: "none" } },
    });
    await pulumi("config", "set", "--secret", "giteaPassword", "of-the-lab", "-s", "dev");
    await project.git("checkout", "--quiet", "--detach");
    for (const options of [[], ["--amend"]]) {
      await project.commit(...options);
      const { kubeconfig } = await take("pr-17", `--kubeconfig=${project.root}/kube`);
      const root = kubectl(kubeconfig, "get", "-n", "flux-system", "kustomization/flux-system");
      const commit = (await project.git("rev-parse", "HEAD")).trim();
      expect(await ok(root)).toContain(`Applied revision: main@sha1:${commit}`);
    }
    await ok(copy("down", "pr-17"));
    await expectNothingLeft();
  });
});
