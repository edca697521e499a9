/** `init --gitops` from its arguments to its commit. Git is real; the others are stand-ins. */
import { execFileSync } from "node:child_process";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { parse, parseAllDocuments, parseDocument } from "yaml";
import { z } from "zod";
import type { SurveyAnswer } from "../../../../../src/commands/setup/init/facts";
import type { Hop } from "../../../../../src/commands/setup/init/ssh";
import { vmHostWants } from "../../../../../components/vmInputs";
import {
  OPERATOR_KEY,
  WIFI,
  answerOf,
  hopOf,
  link,
  memory,
  mount,
  network,
  type Changes,
} from "../../../../../dev/lab/contract/nixos/surveys";
import { formatAgeIdentity } from "../../../../../src/contract/age";
import { ageRecipientsOf } from "../../../../../src/gitops/decryption";
import { rangeText } from "../../../../../src/contract/loadBalancer";
import { findSopsRule, parseSopsRules } from "../../../../../src/clients/sops/rules";
import type { SiteModel } from "../../../../../src/site/model";
import { makeOwnershipRecord } from "../../../../../src/base/ownership";
import * as reservations from "../../../../../src/provider/resources/hypervisor/reservations";
import { loadSiteWithWarnings } from "../../../../../src/site/load";
import { blocks, overlaid, section } from "../../../../documents";
import { LOCK } from "../../../../setUpPrograms";
import { convertToModule, pasteEntries } from "../../../../siteModules";
import { parseCommandLine } from "../../../cli/commandLine";
import { run } from "../../../cli/standIns";
import { soakDescribe, soakTest } from "../../../../selection";

const PEERS = ["192.0.2.11", "192.0.2.12", "192.0.2.13"];
const world: {
  facts: Changes;
  questions: string[];
  /** For the questions that take a text, in their order. */
  answers: string[];
  wantsFlux?: boolean | undefined;
  wantsCeph?: boolean;
} = {
  facts: {},
  questions: [],
  answers: [],
};

jest.mock("../../../../../src/commands/setup/init/ssh", () => ({
  toSshDestination: (destination: string) => destination,
  resolveHop: (destination: string) =>
    Promise.resolve(
      destination === "localhost" ? hopOf(1, { address: destination }) : hopOf(Number(destination)),
    ),
  runSurvey({ address }: Hop, { ask }: { ask: string }): Promise<SurveyAnswer> {
    const table = ask
      .split(" ")
      .map((dst) => ({ dst, ...(PEERS.includes(dst) && { lladdr: "x" }) }));
    const neighbours = JSON.stringify(table);
    return Promise.resolve(answerOf(PEERS.indexOf(address) + 1, { ...world.facts, neighbours }));
  },
}));
jest.mock("../../../../../src/commands/terminal/question", () => ({
  ask: (question: string) => answer(question),
  askForSecret: (question: string) => answer(`hidden: ${question}`),
  askYesNo(question: string, _: string, byDefault: boolean): Promise<boolean> {
    world.questions.push(question);
    if (question.includes("Ceph")) return Promise.resolve(world.wantsCeph ?? byDefault);
    return Promise.resolve((question.includes("Flux") ? world.wantsFlux : undefined) ?? byDefault);
  },
}));

function answer(question: string): Promise<string> {
  world.questions.push(question);
  return Promise.resolve(world.answers.shift() ?? "");
}

/** `flux` and `age-keygen` print what Flux 2.8.8 and age 1 print, in short. */
const PROGRAMS = {
  ssh: "exit 1",
  "ssh-add": `echo '${OPERATOR_KEY} me'`,
  nix: `echo '${JSON.stringify(LOCK)}' >flake.lock`,
  npm: `if [ "$1" = pack ]; then echo packed >"$5/p.tgz"; echo p.tgz
    else echo {} >package-lock.json; fi`,
  flux: `printf '%s\\n' --- "# Flux Version: \${FLUX:-v2.8.8}" 'kind: Deployment'`,
  "age-keygen": `if [ "$1" = -y ]; then sed -n 's/^AGE-SECRET-KEY-1/age1x/p'
    else umask 77; set -C
      printf '# public key: age1x%s\\nAGE-SECRET-KEY-1%s\\n' $$ $$ >"$2"; fi`,
  restic: `[ "$1" != version ] || exec echo restic 0.18.1
    [ "$AWS_SECRET_ACCESS_KEY" = right-key ] || { echo Access Denied >&2; exit 1; }; exit 10`,
  pulumi: `echo "$*" >>"$HOME/calls"
    for word; do case $word in --stack=*) stack=\${word#*=} ;; esac; done
    [ "$1" != config ] || [ -s "$PULUMI_CONFIG_PASSPHRASE_FILE" ] || exit 1
    case $2 in
      ls) echo [] ;;
      init) printf 'encryptionsalt: s\\nconfig:\\n' >Pulumi.$stack.yaml
        echo $stack >"$HOME/selected" ;;
      select) echo $stack >"$HOME/selected" ;;
      --show-name) cat "$HOME/selected" ;;
      set) [ ! -e "$HOME/no-$4" ] || { echo locked >&2; exit 1; }
        cat >"$HOME/$stack-$4"; sed -i "/^  site:$4:/d" Pulumi.$stack.yaml
        echo "  site:$4: { secure: x }" >>Pulumi.$stack.yaml ;;
      --json) printf {; for name in ageKey giteaPassword backupPassword; do
          [ ! -e "$HOME/$stack-$name" ] ||
            printf '"site:%s": {"value": "%s"},' $name "$(tail -n 1 "$HOME/$stack-$name")"
        done; echo '"other:key": {}}' ;;
    esac`,
};

const before = { env: process.env, isTTY: process.stdin.isTTY };
let home = "";
const place = (path: string): string => join(home, path);
const read = (path: string): string => readFileSync(place(path), "utf8");
const put = (path: string, text: string, mode = 0o644): void => {
  mkdirSync(dirname(place(path)), { recursive: true });
  writeFileSync(place(path), text, { mode });
};
const init = (...words: string[]) => run("-C", place("site"), "init", ...words);
const flux = (...words: string[]) => init("--gitops", "--yes", ...words);
const git = (...args: string[]): string =>
  String(execFileSync("git", args, { cwd: place("site"), env: process.env }));
const site = (stack = "prod") => loadSiteWithWarnings(place(`site/stacks/${stack}.yaml`)).model;
const volumes = (): string[] =>
  site()
    .vms.filter(({ role }) => role === "worker")
    .map((vm) => vm.volumes.map(({ name, sizeMiB }) => `${name} ${sizeMiB / 1024}`).join(", "));
const ROOK = "site/gitops/infrastructure/rook-ceph.yaml";
const KEY = "config/sops/age/site.agekey";
const recipientIn = (file: string): string => /age1\w+/.exec(read(file))?.[0] ?? "none";
const rook = (): unknown => parseAllDocuments(read(ROOK)).at(-1)?.toJS();
const rangeOf = ({ cluster }: SiteModel): string =>
  rangeText(cluster?.loadBalancer?.range ?? []).replace(/\d+\.\d+\.\d+\./g, "");
const change = (path: string, from: RegExp | string, to = ""): void =>
  put(path, read(path).replace(from, to));
const APPS = "site/gitops/apps/kustomization.yaml";
const HELLO = "site/gitops/apps/hello.yaml";
const CILIUM = "site/gitops/infrastructure/cilium.yaml";
const ADD_ONS = "site/gitops/infrastructure/kustomization.yaml";

function withoutLoadBalancer(): void {
  change("site/stacks/prod.yaml", / +# For Services.*\n +loadBalancer:\n.*\n/);
}

const pools = (size: number): object[] => [0, 1].map(() => ({ spec: { replicated: { size } } }));

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "pulumi-microvm-gitops-test-"));
  for (const [name, text] of Object.entries(PROGRAMS))
    put(`bin/${name}`, `#!/bin/sh\n${text}\n`, 0o755);
  put(".gitconfig", "[user]\nname = Me\nemail = me@example.org\n");
  process.env = {
    PATH: `${place("bin")}${delimiter}${before.env["PATH"] ?? ""}`,
    ...{ HOME: home, XDG_CONFIG_HOME: place("config"), PULUMI_HOME: place("pulumi") },
  };
  process.stdin.isTTY = false;
  Object.assign(world, { facts: {}, questions: [], answers: [], wantsFlux: undefined });
});
afterEach(() => {
  process.env = before.env;
  process.stdin.isTTY = before.isTTY;
  rmSync(home, { recursive: true });
});

test("three hosts get three copies, the secrets, and a commit of our files", async () => {
  put("site/notes", "mine");
  git("init", "--quiet", "--initial-branch=trunk");
  git("add", "notes");
  const { failure, out } = await flux("1", "2", "3");
  expect(failure).toBeUndefined();
  expect(volumes()).toEqual(PEERS.map(() => "osd 32, var 20"));
  expect(site().cluster?.retainVolumes).toBe(true);
  expect(site().gitOps).toMatchObject({ branch: "trunk", tree: { path: "clusters/prod" } });
  const nodes = ["kw1", "kw2", "kw3"].map((name) => ({ name }));
  const cephClusterSpec = { mon: { count: 3 }, storage: { nodes } };
  expect(rook()).toMatchObject({ spec: { values: { cephClusterSpec, cephBlockPools: pools(3) } } });
  expect(read(ROOK)).not.toMatch(/requireSafeReplicaSize|no second copy/);

  expect(statSync(place(KEY)).mode & 0o777).toBe(0o600);
  expect(read("prod-ageKey")).toBe(read(KEY));
  expect(read("site/gitops/.sops.yaml")).toContain(`age: ${recipientIn(KEY)}\n`);
  expect(read("prod-giteaPassword")).toMatch(/^\w{48}$/);
  for (const secret of ["AGE-SECRET", read("prod-giteaPassword")])
    expect(read("calls") + out).not.toContain(secret);
  expect(git("status", "--short")).toBe("A  notes\n");
  expect(rangeOf(site())).toBe("207-216");
  const settings = { HELLO_IP: "192.0.2.216", SERVICE_TYPE: "LoadBalancer" };
  expect(site().gitOps?.settings).toMatchObject(settings);
  expect(git("ls-tree", "-r", "HEAD")).toContain("gitops/apps/hello.yaml");
  expect(out).toContain(`${place(KEY)} opens the secrets`);
  expect(out).toContain("export PULUMI_CONFIG_PASSPHRASE_FILE=");
});

describe("the backups", () => {
  const S3 = "s3:https://s3.example.org/backups";
  const KEYS = { BACKUP_ACCESS_KEY: "home", BACKUP_SECRET_KEY: "right-key" };
  const URL = "https://monitor.example.org/1";

  test("--bucket gives the site and the stack all that `up` needs, in the commit", async () => {
    Object.assign(process.env, KEYS);
    writeRealKey();
    const { failure, out } = await flux("1", "--bucket", `${S3}/`);
    expect(failure).toBeUndefined();
    const recipients = ageRecipientsOf(read(KEY));
    expect(site().cluster?.backup).toMatchObject({ bucket: { address: S3 }, recipients });
    expect(read("prod-backupSecretKey")).toBe("right-key");
    expect(read("prod-backupPassword")).toMatch(/^\w{48}$/);
    expect(read("calls")).toContain("config set --plaintext backupAccessKey");
    expect(read("calls") + out).not.toContain("right-key");
    expect(git("status", "--short")).toBe("");
    expect(out).toMatch(/first `up` with the bucket ends[^]*nobody is told[^]*BACKUP_PING_URL/);
  });

  test("on a terminal, it asks for the bucket and the monitor, and hides the secrets", async () => {
    process.stdin.isTTY = true;
    world.answers = [S3, "home", "right-key", URL];
    const { failure, out } = await init("1", "--no-gitops");
    expect(failure).toBeUndefined();
    const hidden = world.questions.filter((one) => one.startsWith("hidden"));
    expect(hidden.join()).toMatch(/secret key.*monitor/);
    expect(read("prod-backupPingUrl")).toBe(URL);
    expect(site().cluster?.backup?.recipients).toEqual(ageRecipientsOf(read("prod-ageKey")));
    expect(out).not.toMatch(/nobody is told: |Nothing backs up/);
    expect(git("status", "--short")).toMatch(/^(A {2}.*\n)+$/);
  });

  test.each([
    [[S3], { BACKUP_SECRET_KEY: "wrong" }, "Access Denied"],
    [[S3], { BACKUP_SECRET_KEY: "" }, "the keys of the bucket are missing"],
    [[S3], { BACKUP_PING_URL: "x" }, "not a valid URL"],
    [[""], {}, "is not the address of a bucket"],
    [[S3, "--no-cluster"], {}, "needs a cluster"],
  ])("--bucket %j with %j is refused before the first file", async (words, env, says) => {
    Object.assign(process.env, KEYS, env);
    expect(String((await init("1", "--yes", "--bucket", ...words)).failure)).toContain(says);
    expect(existsSync(place("site"))).toBe(false);
  });

  test("a stack without Flux has a key, which stays when it gets Flux", async () => {
    const { out } = await init("1", "--yes");
    expect(out).toContain("Nothing backs up your apps' data yet");
    const key = read("prod-ageKey");
    expect(ageRecipientsOf(key)).toHaveLength(1);
    await init("1", "--yes");
    expect((await flux("1")).failure).toBeUndefined();
    expect([read("prod-ageKey"), read(KEY)]).toEqual([key, `${key}\n`]);
    expect(statSync(place(KEY)).mode & 0o777).toBe(0o600);
  });

  test("such a stack also gets the key that the project already has", async () => {
    await init("1", "--yes");
    const own = ageRecipientsOf(read("prod-ageKey"));
    writeRealKey();
    expect((await flux("1")).failure).toBeUndefined();
    expect(ageRecipientsOf(read("prod-ageKey"))).toEqual([...own, ...ageRecipientsOf(read(KEY))]);
  });

  function writeRealKey(): void {
    put(KEY, `${formatAgeIdentity(new Uint8Array(32).fill(7))}\n`, 0o600);
  }
});

test("Ceph on two modest hosts has two copies, one monitor and smaller requests", async () => {
  world.facts = { ...memory(14), volumes: mount(60) };
  expect((await flux("1", "2", "--storage=ceph")).failure).toBeUndefined();
  expect(volumes()).toEqual(["osd 10, var 20", "osd 10, var 20"]);
  const cephClusterSpec = {
    mon: { count: 1 },
    resources: { osd: { requests: { memory: "1Gi" } } },
  };
  expect(rook()).toMatchObject({ spec: { values: { cephClusterSpec, cephBlockPools: pools(2) } } });
});

test.each([
  [memory(8), "no worker on hv1 has 2 vCPU and 6GiB of memory"],
  [{ volumes: mount(30) }, "hv1 can spare 0GiB of disk"],
])("a small host gets no Ceph, and the reason: %#", async (facts, reason) => {
  world.facts = facts;
  const { failure, out } = await flux("1");
  expect(failure).toBeUndefined();
  expect(out).toContain(`There is no Ceph, because ${reason}`);
  expect(read("site/stacks/prod.yaml")).not.toMatch(/osd|rookCeph/);
  expect(read("site/gitops/infrastructure/kustomization.yaml")).toContain("# - rook-ceph.yaml");
});

test("a worker that is too small for the add-ons gets a note", async () => {
  world.facts = memory(5);
  const { failure, out } = await flux("1");
  expect(failure).toBeUndefined();
  expect(out).toMatch(/Note: kw1 has 2GiB of memory\. .* need 3GiB on one worker/);
});

test("a site with a controller of 1 GiB gets no Ceph, and the reason", async () => {
  await init("1", "--yes");
  const site = read("site/stacks/prod.yaml");
  put("site/stacks/prod.yaml", site.replace("memory: 4GiB", "memory: 1GiB"));
  const { failure, out } = await flux("1");
  expect(failure).toBeUndefined();
  expect(out).toContain("There is no Ceph, because the controller kc1 has less than 1920MiB");
});

describe("the storage", () => {
  const hasCeph = (): boolean => read("site/stacks/prod.yaml").includes("rookCeph");

  test("of two hosts is local", async () => {
    expect((await flux("1", "2")).out).toContain("no Ceph, because it needs three hosts");
    expect(hasCeph()).toBe(false);
  });

  test("of one host is local, unless Ceph is asked for", async () => {
    expect((await flux("1")).out).toMatch(/no Ceph, because it needs three hosts.*--storage/);
    expect(read("site/stacks/prod.yaml")).not.toMatch(/osd|rookCeph/);
    expect(String((await flux("1", "--storage=ceph")).failure)).toContain("has the storage local");
    rmSync(place("site"), { recursive: true });
    expect((await init("1", "--yes", "--storage=ceph")).out).toContain("Ceph: 1 replica");
    expect(hasCeph()).toBe(true);
    expect((await init("1", "--yes", "--storage=ceph")).failure).toBeUndefined();
  });

  soakTest("becomes Ceph on a third host by the steps of the manual", async () => {
    const SITE = "site/stacks/prod.yaml";
    const storage = () => ({
      volumes: volumes(),
      addOn: site().gitOps?.seeds.find(({ name }) => name === "rookCeph"),
      addOns: read(ADD_ONS),
      rook: rook(),
    });
    await flux("1", "2");
    expect((await init("3", "--add", "--yes")).failure).toBeUndefined();
    expect((await flux("1", "2", "3", "--storage=ceph")).failure).toHaveProperty(
      "remedy",
      expect.stringContaining("gitops.md#add-ceph-when-a-third-host-arrives"),
    );

    const steps = section("docs/gitops.md", "Add Ceph when a third host arrives");
    const [disk = "", cephSpec = "", addOn = ""] = blocks(steps, "yaml");
    const disks = ["kw1", "kw2", "kw3"].map((worker) => disk.replace("kw1", worker));
    put(SITE, [...disks, addOn].reduce(overlaid, read(SITE)));
    change(ROOK, /replicated:\n.*\n.*requireSafe.*/g, "replicated: { size: 3 }");
    const documents = parseAllDocuments(read(ROOK));
    for (const [key, value] of Object.entries(z.looseObject({}).parse(parse(cephSpec)))) {
      documents.at(-1)?.setIn(["spec", "values", "cephClusterSpec", key], value);
    }
    put(ROOK, documents.join(""));
    change(ADD_ONS, "# - rook-ceph.yaml", "- rook-ceph.yaml");
    const byHand = storage();

    rmSync(place("site"), { recursive: true });
    expect((await flux("1", "2", "3", "--storage=ceph")).failure).toBeUndefined();
    expect(byHand).toEqual(storage());
    expect((await flux("1", "--storage=local")).failure).toHaveProperty(
      "remedy",
      expect.stringContaining("Beside Ceph"),
    );
  });

  test("can be local on hosts that would get Ceph, and Flux stays", async () => {
    expect((await flux("1", "2", "3", "--storage", "local")).failure).toBeUndefined();
    expect(volumes()).toEqual(["var 20", "var 20", "var 20"]);
    expect(site().gitOps?.flux).toBeDefined();
    expect(read(ADD_ONS)).toContain("# - rook-ceph.yaml");
  });

  test.each([true, false])("is a question on a terminal: %s", async (wantsCeph) => {
    process.stdin.isTTY = true;
    world.wantsCeph = wantsCeph;
    expect((await init("--gitops", "1", "2", "3")).failure).toBeUndefined();
    expect(world.questions).toContainEqual(expect.stringContaining("Ceph, which keeps 3 replicas"));
    expect(hasCeph()).toBe(wantsCeph);
  });

  test("is refused before any file if it cannot be had", async () => {
    world.facts = memory(8);
    expect(String((await flux("1", "--storage=ceph")).failure)).toContain("Ceph does not fit");
    const withoutFlux = await init("1", "--storage=local", "--no-gitops");
    expect(String(withoutFlux.failure)).toContain("--storage needs Flux");
    expect(existsSync(place("site/stacks"))).toBe(false);
  });
});

test("a second run resumes, and a third changes nothing", async () => {
  put("no-ageKey", "");
  expect(String((await flux("1")).failure)).toMatch(/setting the secrets failed: .*locked/);
  const secrets = [read(KEY), read("prod-giteaPassword")];
  rmSync(place("no-ageKey"));
  expect((await flux("1")).failure).toBeUndefined();
  expect([read("prod-ageKey"), read("prod-giteaPassword")]).toEqual(secrets);
  expect(git("status", "--short")).toBe("");
  appendFileSync(place(ROOK), "# mine\n");
  expect((await flux("1")).failure).toBeUndefined();
  expect(git("status", "--short")).toBe("M  gitops/infrastructure/rook-ceph.yaml\n");
  expect(git("rev-list", "--count", "HEAD")).toBe("1\n");
});

describe("addresses for Services and the first app", () => {
  test("a site without a range gets both", async () => {
    await init("1", "--yes");
    withoutLoadBalancer();
    expect((await flux("1")).out).toContain("Addresses for Services: 192.0.2.202-192.0.2.211");
    expect(site().cluster?.loadBalancer?.addresses).toEqual({ HELLO_IP: "192.0.2.211" });
    expect(read(CILIUM)).toContain("l2announcements:");
    expect(read(ADD_ONS)).toContain("- load-balancer.yaml");
    expect(read(APPS)).toContain("- hello.yaml");
    expect(git("status", "--short")).toBe("");
  });

  test.each([
    ["that no host is in", [], true],
    ["that the host is in", [link("br-lab", ["10.0.7.200/24"], { kind: "bridge" })], false],
  ])("workers on a VLAN %s get the range there", async (_, links, hasNote) => {
    await init("1", "--yes");
    withoutLoadBalancer();
    change(
      "site/stacks/prod.yaml",
      / {4}ip: 192.0.2.20(\d)/g,
      "    network: lab\n    ip: 10.0.7.2$1",
    );
    const vlan = "networks: { lab: { kind: vlan, id: 7, cidr: 10.0.7.0/24 } }\n";
    appendFileSync(place("site/stacks/prod.yaml"), vlan);
    world.facts = network([link("eno1", ["192.0.2.11/24"]), ...links]);
    const { failure, out } = await flux("1");
    expect(failure).toBeUndefined();
    expect(site().cluster?.loadBalancer?.range[0]).toBe(hasNote ? "10.0.7.200" : "10.0.7.201");
    expect(out.includes("Make sure that 10.0.7.200-10.0.7.209 is free")).toBe(hasNote);
  });

  test("a deleted app does not return, in this stack or with another one", async () => {
    await init("1", "--yes");
    rmSync(place(HELLO));
    for (const stack of ["prod", "staging"]) {
      expect((await flux("1", "-s", stack)).failure).toBeUndefined();
      expect(site(stack).cluster?.loadBalancer?.addresses).toEqual({});
      expect(existsSync(place(HELLO))).toBe(false);
      expect(read(APPS)).toContain("resources: []");
    }
    expect([site(), site("staging")].map(rangeOf)).toEqual(["202-211", "214-223"]);
  });

  test("a network with room only for the VMs gets a note", async () => {
    const { failure, out } = await flux("1", "--addresses", "192.0.2.20-192.0.2.21");
    expect(failure).toBeUndefined();
    expect(out).toContain("Services of the type LoadBalancer get no address");
    expect(read("site/stacks/prod.yaml")).not.toMatch(/loadBalancer|SERVICE_TYPE/);
  });
});

test("a tainted worker gets neither an OSD nor Gitea", async () => {
  await init("1", "2", "--yes");
  const document = parseDocument(read("site/stacks/prod.yaml"));
  document.setIn(["vms", "kw1", "taints"], ["gpu:NoSchedule"]);
  put("site/stacks/prod.yaml", document.toString());
  expect((await flux("1", "2", "--storage=ceph")).failure).toBeUndefined();
  expect(read(ROOK).match(/name: kw\d/g)).toEqual(["name: kw2"]);
  expect(site().gitOps?.seeds.find(({ name }) => name === "gitea")?.node).toBe("kw2");
});

test("an earlier repository is extended, unless an edit would be lost", async () => {
  await init("1", "2", "--yes");
  git("commit", "--quiet", "--message=first");
  expect(String((await flux("1")).failure)).toMatch(/free disk .* also of hv2/);
  appendFileSync(place(ROOK), "# mine\n");
  expect(String((await flux("1", "2", "--storage=ceph")).failure)).toMatch(
    /your changes in .*rook-ceph.yaml/,
  );
  expect(git("status", "--short")).toBe(" M gitops/infrastructure/rook-ceph.yaml\n");
  rmSync(place(ROOK));
  const text = read("site/stacks/prod.yaml");
  put("site/stacks/prod.yaml", text.replace(/version: [\d.]+/, "version: 1.19.0"));
  expect(String((await flux("1", "2", "--storage=ceph")).failure)).toMatch(
    /prod.yaml:\d+: gitops differs/,
  );

  put("site/stacks/prod.yaml", `${text}# mine\n`.replaceAll("\n", "\r\n"));
  appendFileSync(place("site/modules/all.nix"), "# mine\n");
  expect((await flux("1", "2", "--storage=ceph")).failure).toBeUndefined();
  expect(volumes()).toEqual(["osd 32, var 20", "osd 32, var 20"]);
  expect(read("site/stacks/prod.yaml")).toContain("# mine\r\n");
  expect(read("site/stacks/prod.yaml")).not.toMatch(/[^\r]\n/);
  expect(git("status", "--short")).toBe("M  modules/all.nix\n");
});

test("a later --gitops finds disk on modest hosts, and keeps one copy for each zone", async () => {
  world.facts = { ...memory(16), volumes: mount(50) };
  await init("1", "2", "3", "--yes");
  const text = read("site/stacks/prod.yaml")
    .replace(/kw[12]:\n/g, "$&    labels: { topology.kubernetes.io/zone: cellar }\n")
    .replace(/kw3:\n/, "$&    labels: { topology.kubernetes.io/region: north }\n");
  put("site/stacks/prod.yaml", text);
  const { out } = await flux("1", "2", "3", "--storage=ceph");
  expect(out).toContain("left out: kw3 lacks the label");
  expect(volumes()).toEqual(["osd 10, var 20", "osd 10, var 20", "var 20"]);
  expect(rook()).toMatchObject({ spec: { values: { cephBlockPools: pools(1) } } });
});

test("a second stack has its own add-ons, apps and key", async () => {
  await flux("1", "2");
  const first = read(ROOK);
  const { failure, out } = await flux("3", "-s", "staging");
  expect(failure).toBeUndefined();
  expect(read(ROOK)).toBe(first);
  expect(site("staging").gitOps?.tree?.path).toBe("clusters/staging");
  expect(read("site/gitops/clusters/staging/infrastructure.yaml")).toContain(
    "path: ./gitops/infrastructure-staging\n",
  );
  expect(read("site/gitops/clusters/staging/apps.yaml")).toContain("path: ./gitops/apps-staging\n");
  expect(read("site/gitops/apps-staging/kustomization.yaml")).toContain("resources: []");

  const own = "config/sops/age/site+staging.agekey";
  expect([read("prod-ageKey"), read("staging-ageKey")]).toEqual([read(KEY), read(own)]);
  expect(read(own)).not.toBe(read(KEY));
  expect(out).toContain(`${place(own)} opens the secrets in gitops/apps-staging.`);
  const text = read("site/gitops/.sops.yaml");
  expect(text.match(/age1\w+/g)).toEqual([own, KEY].map(recipientIn));
  const rules = parseSopsRules("/t/.sops.yaml", text);
  const folders = ["apps-staging", "infrastructure-staging", "clusters/staging", "apps"];
  const found = folders.map((folder) => findSopsRule(rules, `/t/${folder}/db.sops.yaml`));
  expect(found).toEqual([rules[0], rules[0], rules[0], rules[1]]);

  expect((await flux("3", "-s", "staging")).failure).toBeUndefined();
  expect((await flux("1", "2")).out).toContain(`${place(KEY)} opens the secrets in gitops/.`);
  expect(git("status", "--short")).toBe("");
  expect(git("rev-list", "--count", "HEAD")).toBe("2\n");
});

test("what is missing is refused before any file", async () => {
  const refusal = async (...words: string[]): Promise<string> => {
    const { failure } = await flux("1", ...words);
    expect(existsSync(place("site"))).toBe(false);
    return String(failure);
  };
  expect(await refusal("--no-cluster")).toMatch(/needs a cluster/);
  process.env["FLUX"] = "v2.6.4";
  expect(await refusal()).toMatch(/Flux v2.6.4 lacks/);
  put(".gitconfig", "[user]\nuseConfigOnly = true\n");
  expect(await refusal()).toMatch(/Git does not know your name/);
  execFileSync("git", ["init", "--quiet", home], { env: process.env });
  expect(await refusal()).toMatch(/inside another Git repository/);
  rmSync(place("bin/flux"));
  process.env["PATH"] = place("bin");
  expect(await refusal()).toMatch(/needs git and flux on PATH/);
});

test.each([
  { words: [], wantsFlux: true, isAsked: true, hasTree: true },
  { words: [], wantsFlux: undefined, isAsked: true, hasTree: false },
  { words: ["--yes"], wantsFlux: true, isAsked: false, hasTree: false },
  { words: ["--no-gitops"], wantsFlux: true, isAsked: false, hasTree: false },
])("on a terminal: %j", async ({ words, wantsFlux, isAsked, hasTree }) => {
  process.stdin.isTTY = true;
  world.wantsFlux = wantsFlux;
  expect((await init("1", ...words)).failure).toBeUndefined();
  expect(world.questions.some((question) => question.includes("Flux"))).toBe(isAsked);
  expect(site().gitOps?.tree !== undefined).toBe(hasTree);
});

soakDescribe("a second stack on the same hosts", () => {
  const staging = (...words: string[]) => init("-s", "staging", "--yes", ...words);
  const edit = (from: RegExp, to: string): void =>
    put("site/stacks/prod.yaml", read("site/stacks/prod.yaml").replace(from, to));
  const URN = "urn:pulumi:prod::site::microvm:index:Hypervisor::hv1";
  const record = (key: string, fields: Parameters<typeof makeOwnershipRecord>[1]): string =>
    `/var/lib/pulumi-microvm/${key}.json:${makeOwnershipRecord(URN, fields)}`;

  function expectNoConflict(first = site()): void {
    const second = site("staging");
    const others = [{ urn: URN, vms: first.vms.map(vmHostWants), cluster: first.cluster?.name }];
    expect(
      reservations.findTenancyConflicts(second.vms.map(vmHostWants), others, second.cluster?.name),
    ).toEqual([]);
    expect(second.vms.map(({ role }) => role)).toContain("worker");
    expect([...first.hypervisors, ...second.hypervisors].filter((one) => !one.shared)).toEqual([]);
    for (const { name, memoryMiB = 0 } of first.hypervisors) {
      const vms = [...first.vms, ...second.vms].filter(({ hypervisor }) => hypervisor === name);
      expect(vms.reduce((all, vm) => all + vm.memoryMiB, 0)).toBeLessThanOrEqual(memoryMiB);
    }
  }

  test.each([
    ["--gitops", "--no-gitops"],
    ["--gitops", "--gitops"],
    ["--no-gitops", "--gitops"],
    ["--manage-system", "--manage-system"],
  ])("fits beside one that is not up: %s, then %s", async (first, second) => {
    world.facts = { ...memory(16), volumes: mount(70) };
    await init("1", "2", "3", "--yes", first);
    edit(/virtualIp: .*/, "$&\n    virtualRouterId: 217");
    git("commit", "--quiet", "--all", "--message=first");
    git("tag", "first");
    const { failure, out } = await staging("1", "2", "3", second);
    expect(failure).toBeUndefined();
    expectNoConflict();
    expect(site("staging").cluster).toMatchObject({
      name: "site-staging",
      virtualIp: { address: "192.0.2.217" },
      virtualRouterId: 1,
    });
    expect(site("staging").hypervisors.filter(({ system }) => system)).toEqual([]);
    const used = first === "--gitops" ? "." : ":!gitops";
    const changed = git("diff", "--name-only", "--diff-filter=a", "first", "--", used);
    expect(changed).toBe(first === second && first === "--gitops" ? "gitops/.sops.yaml\n" : "");
    expect(out).toMatch(/staging is selected. To change that: pulumi -C \S+ stack select prod/);
    expect(out).toContain("pulumi-microvm --stack=staging kubeconfig kubeconfig-staging\n");
  });

  test("counts the VMs of another repository once, whether they run or not", async () => {
    world.facts = { ...memory(16), volumes: mount(70) };
    await flux("1");
    const first = site();
    const stopped = {
      ...world.facts,
      records: record("hosts/shared-1", { wants: first.vms.map(vmHostWants), cluster: "site" }),
      "virtual-ips": "  - virtualIPs:\n    - 192.0.2.202/24\n    virtualRouterID: 202",
    };
    const running = {
      ...{ ...stopped, ...memory(16, 9.5), volumes: mount(60) },
      resident: `${6 * 2 ** 20} kw1`,
      images: `${10 * 2 ** 20}\t${first.vms[1]?.volumes[0]?.image ?? ""}`,
    };
    for (const facts of [stopped, running]) {
      rmSync(place("site"), { recursive: true });
      world.facts = facts;
      expect((await staging("1")).failure).toBeUndefined();
      expectNoConflict(first);
      expect(site("staging").vms).toMatchObject([
        { name: "kc2", ip: "192.0.2.203", memoryMiB: 1536, volumes: [{ sizeMiB: 4096 }] },
        { name: "kw2", ip: "192.0.2.204", memoryMiB: 2560, volumes: [{ sizeMiB: 20480 }] },
      ]);
    }
  });

  test("avoids the range in the claim of another repository", async () => {
    const serviceAddresses = ["192.0.2.200", "192.0.2.205"];
    const claim = { wants: [], serviceAddresses, virtualIp: "192.0.2.201" };
    world.facts = { records: record("hosts/shared-1", claim) };
    expect((await staging("1")).failure).toBeUndefined();
    expect(site("staging").vms.map(({ ip }) => ip)).toEqual(["192.0.2.202", "192.0.2.203"]);
    expect(rangeOf(site("staging"))).toBe("206-215");
  });

  test("joins the nat network, so that the host needs no switch", async () => {
    world.facts = network([link("eno1", ["11.0.0.7/26"])], "eno1", "11.0.0.1");
    await init("1", "--yes");
    expect((await staging("1")).out).toContain("hv1 forwards no port to kc2");
    expectNoConflict();
    const [first, second] = [site(), site("staging")].map((one) => one.hypervisors[0]?.networks);
    expect(second).toEqual([{ ...first?.[0], forward: [] }]);
  });

  test("gets Flux behind NAT only if a VPN reaches its API", async () => {
    world.facts = network([link("eno1", ["11.0.0.7/26"])], "eno1", "11.0.0.1");
    expect((await init("1", "--yes", "--gitops")).failure).toBeUndefined();
    expect(read("site/stacks/prod.yaml")).not.toMatch(/loadBalancer|SERVICE_TYPE/);
    expect(String((await staging("1", "--gitops")).failure)).toContain("only the host reaches");
    const file = place("site/stacks/staging.yaml");
    expect(existsSync(file)).toBe(false);
    await staging("1");
    const vpn = "$&\n    allowFrom: [100.64.0.0/10]";
    writeFileSync(file, readFileSync(file, "utf8").replace("kind: nat", vpn));
    expect((await staging("1", "--gitops")).failure).toBeUndefined();
  });

  test("gets one error beside a full and exclusive site, and its remedy works", async () => {
    await init("1", "--yes");
    edit(/shared: true/, "shared: false");
    edit(/memory: 12GiB/, "memory: 20GiB");
    const { failure } = await staging("1");
    expect(String(failure)).toMatch(/hv1 can spare 0 MiB .* beside stack prod of project site/);
    expect(failure).toHaveProperty("remedy", expect.stringMatching(/lower `memory`.*shared: true/));
    expect(existsSync(place("site/stacks/staging.yaml"))).toBe(false);
    edit(/memory: 20GiB/, "memory: 12GiB");
    edit(/shared: false/, "shared: true");
    expect((await staging("1")).failure).toBeUndefined();
    expectNoConflict();
  });

  test("is refused while claims are exclusive or unknown", async () => {
    await init("1", "--yes");
    world.facts = { records: record("hosts/host", {}) };
    expect(String((await staging("1")).failure)).toMatch(/stack prod .* does not share hv1/);
    expect((await init("1", "--yes")).failure).toBeUndefined();
    world.facts = { records: record("hosts/shared-1", { wants: "all" }) };
    expect(String((await staging("1")).failure)).toMatch(/shared-1.json cannot be read/);
    world.facts = {};
    edit(/vcpu:/, "vpcu:");
    expect(String((await staging("1")).failure)).toMatch(/prod.yaml also uses .* has errors/);
  });
});

describe("--copies", () => {
  const copies = (count: number) =>
    Array.from({ length: count }, (_, index) =>
      loadSiteWithWarnings(place("site/stacks/dev.yaml"), {
        copy: { of: "dev", number: index + 1 },
      }),
    );
  const vmsOf = (count: number) => copies(count).flatMap(({ model }) => model.vms);
  const ends = (vms: { ip: string }[]): string => vms.map(({ ip }) => ip.split(".")[3]).join(" ");
  const workflows = (): string =>
    readdirSync(place("site/.github/workflows")).sort().join(" ").replaceAll(".yml", "");
  const succeeds = async (...words: string[]): Promise<string> => {
    const { failure, out } = await init("--yes", ...words);
    expect(failure).toBeUndefined();
    return out;
  };

  test("beside a lasting site: all fit, with their own path, key and workflows", async () => {
    await succeeds("1", "--gitops");
    expect(workflows()).toBe("apply destroy drift preview");
    rmSync(place("site/.gitea"), { recursive: true });
    const out = await succeeds("1", "--gitops", "--copies", "3");

    const all = [...site().vms, ...vmsOf(3)];
    expect(ends(all)).toBe("200 201 212 213 222 223 232 233");
    expect(copies(3)[0]?.model.cluster?.retainVolumes).toBe(false);
    expect(copies(3)[0]?.model.cluster?.backup).toBeUndefined();
    const ranges = copies(3).map(({ model }) => rangeOf(model));
    expect(ranges).toEqual(["214-217", "224-227", "234-237"]);
    expect(out).toContain("192.0.2.214-192.0.2.217 192.0.2.224-192.0.2.227 192.0.2.234-");
    expect(out).toMatch(/imageCache\.address = "(192\.0\.2\.\d+)\/24";.*http:\/\/\1:5001/s);
    expect(copies(3)[2]?.model.gitOps?.settings).toMatchObject({ HELLO_IP: "192.0.2.237" });
    expect(all.reduce((mib, vm) => mib + vm.memoryMiB, 0)).toBe(23.5 * 1024);
    expect(site("dev").gitOps?.tree?.path).toBe("clusters/dev");
    expect(read("dev-ageKey")).toBe(read("config/sops/age/site+dev.agekey"));
    expect(read("dev-ageKey")).not.toBe(read("prod-ageKey"));
    expect(read("site/gitops/clusters/dev/apps.yaml")).toContain("path: ./gitops/apps\n");
    expect(workflows()).toBe("apply copy destroy drift preview sweep");
    expect(git("status", "--short", ".github")).toBe("");
    expect(existsSync(place("site/.gitea"))).toBe(false);
    expect(read("selected")).toBe("prod\n");
    expect(out).toContain("copy up first\n    kubectl --kubeconfig kubeconfig-dev-1 ");
    const next = out.match(/(?<=^ {4}npx pulumi-microvm ).*/gm) ?? [];
    expect(next).toHaveLength(2);
    for (const line of next) await parseCommandLine(line.split(" "));
    expect(String((await init("1", "-s", "prod", "--copies", "2")).failure)).toMatch(/exists/);
  });

  test("no copy gets a used address, and a later init avoids those of all copies", async () => {
    const range = ["--addresses", "192.0.2.8-192.0.2.40"];
    await succeeds("1", "--copies", "3", ...range);
    expect(ends(vmsOf(3))).toBe("8 9 18 19 28 29");
    expect(workflows()).toBe("copy sweep");
    await succeeds("2", "--add", "-s", "dev", ...range);
    expect(ends(vmsOf(3))).toBe("8 9 10 18 19 20 28 29 30");
    expect(String((await init("1", "-s", "dev-2")).failure)).toMatch(/stacks of one name/);

    await succeeds("3", "--addresses", "192.0.2.18-192.0.2.40");
    expect(ends(site().vms)).toBe("21 22");
    expect(read("site/.github/workflows/apply.yml")).toContain("vars.SITE_STACK || 'prod'");
  });

  soakTest("a workstation on Wi-Fi gets copies and a lasting site in one nat network", async () => {
    world.facts = WIFI;
    const out = await succeeds("localhost", "--gitops", "--copies", "2");
    expect(out).toContain("sudo nixos-rebuild switch");
    expect(out).toContain("microvm-virtualization.allowSleep = true;");
    expect(out).not.toMatch(/REBOOTS|tunnel/);
    expect(copies(2).flatMap(({ warnings }) => warnings)).toEqual([]);
    expect(await succeeds("localhost", "--copies", "2")).toContain("already has these hosts");
    await succeeds("localhost", "--gitops");
    expect(ends([...vmsOf(2), ...site().vms])).toBe("21 22 31 32 23 24");
    expect(site().hypervisors[0]?.networks).toEqual(site("dev").hypervisors[0]?.networks);
    expect(read("prod-ageKey")).toBe(read(KEY));
    expect(read("site/gitops/clusters/prod/apps.yaml")).toContain("path: ./gitops/apps\n");
  });
});

test("a worker of an entry with count gets its volume for Ceph from the user", async () => {
  await init("--yes", "1");
  const document = parseDocument(read("site/stacks/prod.yaml").replace(/^ {2}kw1:/m, "  kw:"));
  const edit = (path: string[], value: unknown): void => {
    document.setIn(["vms", "kw", ...path], value);
    put("site/stacks/prod.yaml", document.toString());
    git("commit", "--quiet", "--all", "--message=edit");
  };
  edit(["count"], 1);
  expect(String((await flux("1", "--storage=ceph")).failure)).toContain("with count: kw1");
  edit(["volumes", "osd"], { size: "32GiB", fsType: "none" });
  expect((await flux("1")).failure).toBeUndefined();
});

soakTest(
  "a site in TypeScript gets Flux with the printed entries, and keeps its add-ons",
  async () => {
    await init("1", "--yes");
    const file = convertToModule(place("site/stacks/prod.yaml"));
    pasteEntries(file, (await flux("1")).out);
    expect((await flux("1")).failure).toBeUndefined();
    expect(loadSiteWithWarnings(file).model.gitOps?.flux).toBeDefined();
    expect(git("show", "HEAD:stacks/prod.ts")).toContain("helmRelease");
    expect((await flux("2", "-s", "staging")).failure).toBeUndefined();
    expect(readdirSync(place("site/gitops"))).toContain("infrastructure-staging");
  },
);
