/** The types of the examples, as a user's compiler sees them with the packed package. */
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { checkout } from "../../dev/lab/paths";
import { scratchRoot } from "../../dev/lab/walkthrough/repository";
import { run } from "../../dev/support/command";
import { EXAMPLES, read } from "../documents";

const root = scratchRoot();
const projects = join(root, "projects");
const installed = join(projects, "node_modules", "pulumi-microvm");

/** A type that the package lacks would be `any`, and would accept these mistakes. */
const PROBE = `
import type { Site, Volume, VolumeArgs } from "pulumi-microvm";
declare const site: Site;
declare const args: VolumeArgs;
declare const volume: Volume;
// @ts-expect-error
site.getVm("a").resource.autostart.apply((value: string) => value);
// @ts-expect-error
site.getFlux().revision.apply((value: number) => value);
// @ts-expect-error
export const wrong: VolumeArgs = { ...args, sizeMiB: "1" };
args.sizeMiB;
volume.sizeMiB;
volume.image;
`;
const probeFile = join(projects, "probe.mts");
let program: ts.Program;

beforeAll(async () => {
  const pack = ["npm", "pack", "--silent", "--pack-destination", root];
  const archive = join(root, (await run(pack, { cwd: checkout })).trim());
  mkdirSync(installed, { recursive: true });
  await run(["tar", "-xf", archive, "--strip-components=1", "-C", installed]);
  // The compiler finds all other packages in the parent directory.
  symlinkSync(join(checkout, "node_modules"), join(root, "node_modules"));
  cpSync(join(installed, "examples"), projects, { recursive: true });
  writeFileSync(probeFile, PROBE);
  // All examples have the same options, so one program checks them.
  const [text = "", ...others] = new Set(
    EXAMPLES.map((name) => read(`examples/${name}/tsconfig.json`)),
  );
  expect(others).toEqual([]);
  const { fileNames, options, errors } = ts.parseJsonConfigFileContent(
    JSON.parse(text),
    ts.sys,
    projects,
  );
  expect(errors).toEqual([]);
  program = ts.createProgram(fileNames, options);
});
afterAll(() => rmSync(root, { recursive: true }));

test("the examples have no type error, and mistakes have one", () => {
  for (const name of EXAMPLES) {
    expect(program.getRootFileNames()).toContain(join(projects, name, "stacks", "prod.ts"));
  }
  expect(program.getSourceFile(join(installed, "bin", "library.d.ts"))).toBeDefined();
  const errors = ts.getPreEmitDiagnostics(program);
  expect(ts.formatDiagnostics(errors, ts.createCompilerHost({}))).toBe("");
});

test("the package has each declaration that its types import", () => {
  const own = program.getSourceFiles().filter(({ fileName }) => fileName.startsWith(installed));
  const missing = own.flatMap(({ fileName, text }) =>
    ts
      .preProcessFile(text)
      .importedFiles.map((imported) => imported.fileName)
      .filter((name) => name.startsWith("."))
      .filter((name) => {
        const options = program.getCompilerOptions();
        const found = ts.resolveModuleName(name, fileName, options, ts.sys).resolvedModule;
        return found?.extension !== ".d.ts";
      })
      .map((name) => `${fileName}: ${name}`),
  );
  expect(own.length).toBeGreaterThan(1);
  expect(missing).toEqual([]);
});

test("an editor shows the descriptions of inputs and outputs", () => {
  const checker = program.getTypeChecker();
  const statements = program.getSourceFile(probeFile)?.statements.filter(ts.isExpressionStatement);
  const shown = statements
    ?.slice(-3)
    .map(({ expression }) =>
      ts.displayPartsToString(
        checker.getSymbolAtLocation(expression)?.getDocumentationComment(checker),
      ),
    );
  expect(shown).toEqual([
    expect.stringContaining("A volume can grow"),
    expect.stringContaining("The size of the image"),
    expect.stringContaining("path on the host"),
  ]);
});
