/** The workflows of the template: what they must never do, and that both sets are alike. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { cacheDirectory } from "../../../../../src/base/cache";
import { checkout } from "../../../../../dev/lab/paths";
import { OLDEST_VERSIONS } from "../../../../../dev/lab/versions";
import { soakTest } from "../../../../selection";
import { parseCommandLine } from "../../../cli/commandLine";

const TEMPLATE = join(checkout, "templates", "site");
const KINDS = [".github", ".gitea"] as const;
const NAMES = ["apply.yml", "copy.yml", "destroy.yml", "drift.yml", "preview.yml", "sweep.yml"];
/** They change the stack. */
const CHANGING = ["apply.yml", "destroy.yml"];
const STACK = "${{ vars.SITE_STACK || 'prod' }}";
const QUEUE = "exec node_modules/.bin/pulumi-microvm queue";
/** Whether the event is no change of labels, or adds the label `cluster`. */
const NO_OTHER_LABEL = {
  ".github": "!github.event.label || github.event.label.name == 'cluster'",
  ".gitea":
    "!github.event.changes || contains(github.event.changes.added_labels.*.name, 'cluster')",
};

/**
 * Versions whose action.yml asks for Node 24, or for no Node. checkout@v6 fails on some runners of
 * Gitea and Forgejo, and upload-artifact since v4 refuses these forges.
 */
const ACTIONS = [
  "actions/cache@v5",
  "actions/checkout@v5",
  "actions/setup-node@v6",
  "actions/upload-artifact@v3.2.2",
  "actions/upload-artifact@v6",
  "azure/setup-helm@v5",
  "cachix/install-nix-action@v31",
  "pulumi/actions@v7",
];

const stepSchema = z.strictObject({
  id: z.string().optional(),
  "timeout-minutes": z.number().optional(),
  uses: z.string().optional(),
  run: z.string().optional(),
  if: z.string().optional(),
  with: z.record(z.string(), z.unknown()).optional(),
  env: z.record(z.string(), z.string()).optional(),
});
const schema = z.strictObject({
  name: z.string(),
  on: z.record(z.string(), z.unknown()),
  permissions: z.record(z.string(), z.enum(["read", "write"])),
  concurrency: z.strictObject({ group: z.string(), "cancel-in-progress": z.literal(false) }),
  env: z.record(z.string(), z.string()),
  jobs: z.record(
    z.string(),
    z.strictObject({
      if: z.string().optional(),
      "runs-on": z.literal("${{ vars.SITE_RUNNER || 'ubuntu-latest' }}"),
      environment: z.string().optional(),
      "timeout-minutes": z.number(),
      steps: z.array(stepSchema),
    }),
  ),
});
type Workflow = z.infer<typeof schema>;

const textOf = (kind: string, name: string): string =>
  readFileSync(join(TEMPLATE, kind, "workflows", name), "utf8");
const read = (kind: string, name: string): Workflow => schema.parse(parse(textOf(kind, name)));
const jobsOf = (workflow: Workflow): Workflow["jobs"][string][] => Object.values(workflow.jobs);

test.each(KINDS)("%s has all workflows", (kind) => {
  expect(readdirSync(join(TEMPLATE, kind, "workflows")).sort()).toEqual(NAMES);
});

describe.each(KINDS.flatMap((kind) => NAMES.map((name) => [kind, name] as const)))(
  "%s/%s",
  (kind, name) => {
    const workflow = read(kind, name);
    const steps = jobsOf(workflow).flatMap((job) => job.steps);

    test("names a stack only as the default of its variable", () => {
      expect(textOf(kind, name)).not.toMatch(/(?<!vars\.SITE_STACK \|\| ')\bprod\b/);
    });

    test("never runs code of a fork with secrets", () => {
      expect(Object.keys(workflow.on)).not.toContain("pull_request_target");
      expect(Object.keys(workflow.on)).not.toContain("workflow_run");
    });

    test("puts nothing that people write into a shell", () => {
      for (const { run = "" } of steps) expect(run).not.toContain("${{");
    });

    test("keeps the token out of the checkout, and gives it only to our commands", () => {
      const checkout = steps.find(({ uses = "" }) => uses.includes("actions/checkout@"));
      expect(checkout?.with).toMatchObject({ "persist-credentials": false });
      const holders = steps.filter(({ env = {} }) => "GITHUB_TOKEN" in env);
      expect(holders).toEqual(
        steps.filter(({ run = "" }) =>
          /\/pulumi-microvm (?!.* (destroy|copy (up|down|sweep))( |$))/.test(run),
        ),
      );
      expect(Object.keys(workflow.env)).not.toContain("GITHUB_TOKEN");
    });

    test("gives secrets only to what deploys, not to actions, packages and tests", () => {
      const hasSecret = (env: Record<string, string> = {}): boolean =>
        Object.values(env).some((value) => value.includes("secrets."));
      expect(hasSecret(workflow.env)).toBe(false);
      const holders = steps.filter(({ env }) => hasSecret(env));
      expect(holders).toHaveLength(name === "copy.yml" ? 3 : 1);
      for (const { run } of holders) {
        expect(run).toMatch(/^(exec )?node_modules\/\.bin\/pulumi-microvm /m);
      }
    });

    test("keeps evaluations between runs only if it changes no lasting stack", () => {
      const caches = steps.filter(({ uses = "" }) => uses.includes("actions/cache"));
      const kept = [...CHANGING, "sweep.yml"].includes(name)
        ? []
        : [cacheDirectory("evaluations", {}).replace(homedir(), "~")];
      expect(caches.map((step) => step.with?.["path"])).toEqual(kept);
    });

    test("installs the version of Pulumi that the repository pins", () => {
      const pulumi = steps.find(({ uses = "" }) => uses.includes("pulumi/actions@"));
      expect(pulumi?.with).toEqual({ "pulumi-version-file": ".pulumi.version" });
    });

    test("uses actions for Node 24, on Gitea and Forgejo with their full address", () => {
      const prefix = kind === ".gitea" ? "https://github.com/" : "";
      const known = ACTIONS.map((action) => `${prefix}${action}`);
      for (const uses of steps.flatMap(({ uses }) => uses ?? [])) expect(known).toContain(uses);
    });
  },
);

describe.each(KINDS)("%s", (kind) => {
  const workflows = NAMES.map((name) => read(kind, name));

  test("runs no job for the pull request of a fork", () => {
    const jobs = workflows.filter(({ on }) => "pull_request" in on).flatMap(jobsOf);
    expect(jobs).not.toEqual([]);
    for (const job of jobs) {
      expect(job.if?.replace(/\([^()]*(\([^()]*\))?\)/g, "")).not.toContain("||");
      expect(job.if?.split(" && ")[0]).toBe(
        "github.event.pull_request.head.repo.full_name == github.repository",
      );
    }
  });

  test.each(CHANGING)("%s runs in a protected environment, one run at a time", (name) => {
    const workflow = read(kind, name);
    const group = name === "apply.yml" ? STACK : " && inputs.stack || 'skipped' }}";
    expect(workflow.concurrency.group).toContain(group);
    expect(jobsOf(workflow).map((job) => job.environment)).toEqual([STACK]);
  });

  const termsOf = (name: string): string[] =>
    jobsOf(read(kind, name)).flatMap((job) => job.if?.split(" && ") ?? []);

  test.each(NAMES)("%s is skipped until a variable switches it on", (name) => {
    const variable = /copy|sweep/.test(name) ? "COPIES_STACK" : "PULUMI_BACKEND_URL";
    expect(termsOf(name).at(-1)).toBe(`vars.${variable} != ''`);
  });

  test("destroy requires the name and main, and a skipped run is in another group", () => {
    const terms = termsOf("destroy.yml").slice(0, -1);
    expect(terms).toEqual([
      "inputs.stack == (vars.SITE_STACK || 'prod')",
      "github.ref == 'refs/heads/main'",
    ]);
    expect(read(kind, "destroy.yml").concurrency.group).toContain(`{{ ${terms.join(" && ")} &&`);
  });

  test("copy requires its label, and the skipped run for another label is in another group", () => {
    expect(termsOf("copy.yml").slice(1, -1)).toEqual([
      "github.event.pull_request.state == 'open'",
      "contains(github.event.pull_request.labels.*.name, 'cluster')",
      `(${NO_OTHER_LABEL[kind]})`,
    ]);
    expect(read(kind, "copy.yml").concurrency.group).toContain(`{{ ${NO_OTHER_LABEL[kind]} }}`);
  });

  test.each(CHANGING)("%s changes the stack with our command, which recovers its lock", (name) => {
    const [last] = jobsOf(read(kind, name)).map((job) => job.steps.at(-1)?.run);
    expect(last).toMatch(/\/pulumi-microvm --stack "\$STACK" (apply|destroy) .*--recover-lock$/);
  });

  test("calls commands and options that there are", async () => {
    const steps = workflows.flatMap(jobsOf).flatMap((job) => job.steps);
    const calls = steps.filter(({ run }) => run?.includes("pulumi-microvm"));
    expect(calls).not.toEqual([]);
    for (const { run = "" } of calls) {
      const [, line = ""] = /pulumi-microvm (.*?)( &)?$/m.exec(run) ?? [];
      const words = line.replace('"$STACK"', "prod").split(" ");
      await expect(parseCommandLine(words)).resolves.toBeUndefined();
    }
  });
});

test.each([
  ["apply.yml", CHANGING.join(" ")],
  ["destroy.yml", CHANGING.join(" ")],
  ["copy.yml", "--same-ref copy.yml"],
  ["preview.yml", "--same-ref preview.yml"],
])("%s of Gitea first waits in the queue", (name, words) => {
  const workflow = read(".gitea", name);
  const steps = jobsOf(workflow).flatMap((job) => job.steps);
  expect(steps.find(({ run }) => run?.includes("pulumi-microvm"))?.run).toBe(`${QUEUE} ${words}`);
  expect(workflow.permissions["actions"]).toBe("read");
});

test("destroy of Gitea reads main after its wait", () => {
  const steps = jobsOf(read(".gitea", "destroy.yml")).flatMap((job) => job.steps);
  const [wait, checkout] = steps.slice(-3);
  expect(wait?.run).toContain(QUEUE);
  expect(checkout?.with).toMatchObject({ ref: "main", clean: false, "persist-credentials": false });
});

test.each(NAMES)("%s is the same for all forges but for what Gitea does differently", (name) => {
  const converted = textOf(".github", name)
    .replace(/uses: /g, "uses: https://github.com/")
    // Gitea and Forgejo have the older protocol of artifacts.
    .replace("upload-artifact@v6", "upload-artifact@v3.2.2")
    .replaceAll(NO_OTHER_LABEL[".github"], NO_OTHER_LABEL[".gitea"])
    // No step runs after a cancellation.
    .replace(/if: always\(\)(.*)/g, "if: $${{ !cancelled()$1 }}")
    // Until its wait has ended, the copy belongs to an earlier run.
    .replaceAll("steps.install.outcome", "steps.queue.outcome");
  const withoutOwnSteps = textOf(".gitea", name)
    .replace("  actions: read\n", "")
    .replace(/^ +# Gitea up to 1\.25 ignores .*\n {6}- .*\n( {8}.*\n)+/m, "")
    .replace(/^ +# The wait can be long.*\n {6}- .*\n( {8}.*\n)+/m, "")
    .replace(/^.*\n {6}- id: merge\n( {8}.*\n)+/m, "")
    .replace(/^ +# A cancelled job has no valid token.*\n/m, "");
  expect(withoutOwnSteps).toBe(converted);
});

test("apply starts with an empty cache, whatever the runner has", () => {
  const [first] = jobsOf(read(".github", "apply.yml")).flatMap((job) => job.steps);
  const temp = mkdtempSync(join(tmpdir(), "workflow-"));
  try {
    const env = { PATH: process.env["PATH"], RUNNER_TEMP: temp, GITHUB_ENV: join(temp, "env") };
    execFileSync("sh", ["-ec", first?.run ?? ""], { env });
    const [name, directory = ""] = readFileSync(env.GITHUB_ENV, "utf8").trim().split("=");
    expect([name, readdirSync(directory)]).toEqual(["XDG_CACHE_HOME", []]);
  } finally {
    rmSync(temp, { recursive: true });
  }
});

test("the template pins the version of Pulumi that test:oldest runs", () => {
  const pinned = readFileSync(join(TEMPLATE, ".pulumi.version"), "utf8").trim();
  expect(pinned).toBe(OLDEST_VERSIONS.pulumi);
});

describe("our own workflows", () => {
  const ownText = (name: string): string =>
    readFileSync(join(checkout, ".github", "workflows", name), "utf8");

  test.each(["release.yml", "soak.yml", "tests.yml"])("%s uses the same actions", (name) => {
    const used = [...ownText(name).matchAll(/uses: (\S+)/g)].map(([, action]) => action);
    expect(used.length).toBeGreaterThan(0);
    expect(ACTIONS).toEqual(expect.arrayContaining(used));
  });

  test("a release goes to npm's default registry", () => {
    expect(ownText("release.yml")).not.toMatch(/registry-url|https?:/);
  });
});

test.each(["apply.yml", "copy.yml", "drift.yml", "preview.yml"])(
  "%s installs what add-ons need",
  (name) => {
    const steps = jobsOf(read(".github", name)).flatMap((job) => job.steps);
    const helm = steps.find(({ uses = "" }) => uses.includes("setup-helm@"));
    expect(helm?.with?.["version"]).toMatch(/^v4\.\d+\.\d+$/);
    expect(steps.map(({ run }) => run).join("\n")).toMatch(/nixpkgs#kubectl nixpkgs#sops/);
  },
);

test("permissions are the least that each needs", () => {
  const permissions = NAMES.map((name) => [name, read(".github", name).permissions] as const);
  expect(Object.fromEntries(permissions)).toEqual({
    "apply.yml": { contents: "read", issues: "read", "pull-requests": "read" },
    "copy.yml": { contents: "read", "pull-requests": "write" },
    "sweep.yml": { contents: "read" },
    "destroy.yml": { contents: "read" },
    "drift.yml": { contents: "read", issues: "write" },
    "preview.yml": { contents: "read", "pull-requests": "write" },
  });
});

test("destroy runs by hand only", () => {
  for (const kind of KINDS) {
    expect(Object.keys(read(kind, "destroy.yml").on)).toEqual(["workflow_dispatch"]);
  }
});

// Built from its Go module: minutes on a machine that has nothing of it.
soakTest(
  "actionlint finds nothing",
  () => {
    const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-actionlint-"));
    try {
      const files = NAMES.map((name) => join(TEMPLATE, ".github", "workflows", name));
      const program = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.7";
      execFileSync("go", ["run", program, ...files], { cwd: directory, encoding: "utf8" });
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
  600_000,
);
