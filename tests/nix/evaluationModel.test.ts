/** Random edits of a repository. After each, a pass must equal a plain evaluation. */
import * as pulumi from "@pulumi/pulumi";
import * as fc from "fast-check";
import { SOAK } from "../selection";
import { SiteRepository } from "./siteRepository";

/** What a module reads. With these, a system depends on its own part of the site only. */
const NARROW = [
  "1",
  "machine.memoryMiB",
  "builtins.readFile ../data/a",
  "builtins.pathExists ../data/b",
  "builtins.pathExists ../flag",
  "builtins.readDir ../data",
  '"${../data}"',
  'builtins.readFile (../data + "/${if machine.vcpu > 2 then "a" else "c"}")',
  "import ../data/value.nix",
  "builtins.readFile ./guest.nix",
  "inputs.self.shared",
  "builtins.readFile ../shared/motd",
  "../shared",
  'builtins.path { path = ../data; filter = path: _: baseNameOf path != "b"; }',
  "inputs.helpers.secret ../data/b",
  'inputs.helpers.optional (dirOf ../data/a + "/b")',
  'inputs.helpers.optional (inputs.helpers.top + "/flag")',
  "inputs.local.value",
  'inputs.self.rev or "none"',
  'builtins.pathExists (../data + "/../flag")',
  'inputs.helpers.above ../data "flag"',
  "inputs.helpers.project ../data/a",
  'inputs.nixpkgs.lib.readBeside ./all.nix "kw1.nix"',
];
const WIDE = [
  '(builtins.fromJSON (builtins.readFile "${inputs.site}/site.json")).machines.kc1',
  "inputs.self.nixosConfigurations.kc1.config.microvm.mem",
  "builtins.attrNames systems.pulumiMicrovm.machines",
  "if machine.vcpu > 2 then systems.nixosConfigurations.kc1.config.microvm.vcpu else 0",
  'builtins.readFile "${inputs.self}/README.md"',
  'inputs.self.dirtyRev or "clean"',
  "builtins.readDir ../.",
  'builtins.pathExists (../data + "/.${"."}/gitops/app.yaml")',
  'inputs.nixpkgs.lib.readBeside ../data "README.md"',
  "inputs.nixpkgs.lib.nameOf ../data/a",
  'builtins.filterSource (path: _: builtins.match ".*-source/data/b" path != null) ../data',
  'builtins.filterSource (path: _: builtins.match ".*/[.].*" path == null) ../data',
  'inputs.helpers.above ../data "gitops/app.yaml"',
  "inputs.helpers.id ../data",
  "inputs.self ? dirtyRev",
  'inputs.self + "/data/a"',
  "builtins.mapAttrs (_: input: input.lastModified or null) inputs",
  "inputs.helpers.revision",
  "inputs.helpers.optional ../gitops/app.yaml",
  'builtins.readFile "${inputs.helpers.data}/site.json"',
];
const MODULES = ["modules/guest.nix", "modules/worker.nix", "modules/kw1.nix"];
const UNREAD = ["README.md", "gitops/app.yaml"];
const OPTIONAL = ["data/b", "flag", "gitops/app.yaml"];

const vm = fc.constantFrom("kc1", "kw1", "kw2");
const step = fc.integer({ min: 1, max: 4 });
const tagged = <T extends string>(kind: T) => fc.constant(kind);
const edit = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: tagged("memory"), vm, step }) },
  fc.record({ kind: tagged("vcpu"), vm, step }),
  fc.record({ kind: tagged("labels"), vm, step }),
  fc.record({ kind: tagged("thirdWorker") }),
  fc.record({ kind: tagged("commit") }),
  fc.record({ kind: tagged("submodule"), tag: fc.constantFrom("old", "new") }),
  {
    weight: 3,
    arbitrary: fc.record({
      kind: tagged("write"),
      file: fc.constantFrom("data/a", "data/value.nix", ...OPTIONAL, ...UNREAD),
      step,
    }),
  },
  fc.record({ kind: tagged("remove"), file: fc.constantFrom(...OPTIONAL) }),
  {
    weight: 2,
    arbitrary: fc.record({
      kind: tagged("module"),
      file: fc.constantFrom(...MODULES),
      reads: fc.constantFrom(...NARROW, ...WIDE),
    }),
  },
);
type Edit = typeof edit extends fc.Arbitrary<infer T> ? T : never;

function apply(repository: SiteRepository, one: Edit): void {
  switch (one.kind) {
    case "memory":
      repository.editVm(one.vm, () => ({ memoryMiB: 1024 + 64 * one.step }));
      return;
    case "vcpu":
      repository.editVm(one.vm, () => ({ vcpu: one.step }));
      return;
    case "labels":
      repository.editVm(one.vm, () => ({ labels: { step: String(one.step) } }));
      return;
    case "thirdWorker":
      toggleWorker(repository);
      return;
    case "commit":
      repository.commit();
      return;
    case "submodule":
      repository.git("-C", "shared", "checkout", "-q", one.tag);
      return;
    case "write":
      repository.write(one.file, String(one.step));
      return;
    case "remove":
      repository.write(one.file, undefined);
      return;
    case "module": {
      const fact = `facts."${one.file}" = ${one.reads};`;
      repository.write(one.file, `{ inputs, systems, machine, ... }: { ${fact} }`);
      return;
    }
  }
}

function toggleWorker(repository: SiteRepository): void {
  const { model } = repository;
  const others = model.vms.filter(({ name }) => name !== "kw3");
  const copies = others.slice(-1).map((last) => ({ ...last, name: "kw3" }));
  const vms = others.length < model.vms.length ? others : [...others, ...copies];
  repository.model = { ...model, vms };
}

/** The systems that the edit may evaluate while all modules are narrow. Undefined for any. */
function affectedBy(one: Edit): string[] | undefined {
  if (one.kind === "memory" || one.kind === "vcpu") return [one.vm];
  if (one.kind === "thirdWorker") return ["kw3"];
  if (one.kind === "labels" || one.kind === "commit") return [];
  return "file" in one && UNREAD.includes(one.file) ? [] : undefined;
}

/** The first run: optional files come, change and go, between edits that must evaluate little. */
const OPTIONAL_FILES: [string, string, Edit[]] = [
  'inputs.helpers.optional (inputs.helpers.top + "/flag")',
  "inputs.local.value",
  [
    { kind: "write", file: "flag", step: 1 },
    { kind: "write", file: "gitops/app.yaml", step: 1 },
    { kind: "write", file: "data/value.nix", step: 2 },
    { kind: "memory", vm: "kw1", step: 1 },
    { kind: "remove", file: "flag" },
  ],
];

/** The example counts as the first run. */
const RUNS = SOAK ? 10 : 1;

test("the cache gives what a plain evaluation gives, and spares what it can", async () => {
  jest.spyOn(pulumi.log, "warn").mockResolvedValue();
  let narrowEdits = 0;
  const property = fc.asyncProperty(
    fc.constantFrom(...NARROW),
    fc.constantFrom(...NARROW, ...WIDE),
    fc.array(edit, { minLength: 8, maxLength: 8 }),
    async (guests, workers, edits) => {
      const repository = new SiteRepository();
      // Other systems can keep a read that they have inherited.
      const reads: string[] = [];
      const kinds = new Set<string>();
      const make = (one: Edit): void => {
        if (one.kind === "module") reads.push(one.reads);
        kinds.add(one.kind);
        apply(repository, one);
      };
      try {
        const local = "{ outputs = _: { value = import ../data/value.nix; }; }";
        repository.write("local/flake.nix", local);
        repository.replace("flake.nix", "site.flake", 'local.url = "path:./local"; site.flake');
        repository.addHelpers();
        repository.addSubmodule();
        repository.write("gitops/kustomization.yaml", "");
        repository.passInputs();
        repository.replace("flake.nix", "devShells =", "shared = 1; devShells =");
        repository.replace("flake.nix", "hosts =", "machines.kw1 = ./modules/kw1.nix; hosts =");
        repository.write("modules/kw1.nix", "{ }");
        for (const file of ["data/a", "data/c", "data/value.nix"]) repository.write(file, "0");
        make({ kind: "module", file: "modules/guest.nix", reads: guests });
        make({ kind: "module", file: "modules/worker.nix", reads: workers });
        await repository.checkedPass();
        for (const one of edits) {
          make(one);
          const { evaluated } = await repository.checkedPass();
          expect((await repository.pass()).processes).toBe(0);
          const affected = affectedBy(one);
          if (affected === undefined || reads.some((read) => WIDE.includes(read))) continue;
          // With `self`, a clean and a dirty tree each have their own results.
          if (kinds.has("commit") && reads.some((read) => /\.(self|top|local)/.test(read)))
            continue;
          expect(affected).toEqual(expect.arrayContaining(evaluated));
          narrowEdits += 1;
        }
      } finally {
        repository.at.remove();
      }
    },
  );
  await fc.assert(property, { numRuns: RUNS, endOnFailure: true, examples: [OPTIONAL_FILES] });
  expect(narrowEdits).toBeGreaterThan(0);
}, 3_600_000);
