/** The compiled package still offers what the last release offered: exports, types and commands. */
import { join } from "node:path";
import ts from "typescript";
import { checkout } from "../../../dev/lab/paths";
import {
  commandOffers,
  declarations,
  offers,
  packageOffers,
} from "../../../dev/lab/release/offers";
import { releasesWith } from "../../releases";

const PACKAGE = "offers/package.json";
const COMMANDS = "offers/commands.json";
const TYPES = "offers/types.json";

test.each(releasesWith(PACKAGE))("the exports of %s", (_, recording) => {
  expect(packageOffers(checkout)).toMatchObject(recording.readJson(PACKAGE, offers));
});

/** Commands and flags that have gone since the release. The changelog says what replaces them. */
const REMOVED: string[] = [];

test.each(releasesWith(COMMANDS))("the commands, flags and exit codes of %s", (_, recording) => {
  const released = Object.entries(recording.readJson(COMMANDS, offers));
  const now = commandOffers(checkout);
  // A command may require less than it did.
  const kept = released.filter(
    ([name]) => !REMOVED.includes(name) && now[name] !== "requires nothing",
  );
  expect(now).toMatchObject(Object.fromEntries(kept));
});

/**
 * Types that were widened since the release. No type can accept the wider values and be read as the
 * narrower ones, so the changelog has an upgrade step. The next recording checks them in full.
 */
const WIDENED: string[] = [];

/** Types that have gone since the release. The changelog says what replaces them. */
const GONE: string[] = [];

test.each(releasesWith(TYPES))("the types of %s", (_, recording) => {
  const breaks = typeBreaks(recording.readJson(TYPES, offers), declarations(checkout));
  const known = [
    ...WIDENED.map((name) => `${name}: cannot be read`),
    ...GONE.map((name) => `${name}: is gone`),
  ];
  expect(breaks.filter((one) => !known.includes(one))).toEqual([]);
});

test("the comparison of types finds each kind of break", () => {
  const library = (text: string): Declarations => ({ "library.d.ts": text });
  const released = `
    export interface Gone { a: string }
    export interface NarrowedArgs { a: string }
    export interface WidenedArgs { a: "x" }
    export interface ExtendedArgs { a: string }
    export interface WidenedOutput { a: "x" }
    export type Mapped = { [K in "a" | "b"]?: string };
    export interface NestedArgs { list: { a?: string; b?: string }[] }
    export declare function f(a: string): void;`;
  const now = `
    export interface NarrowedArgs { a: "x" }
    export interface WidenedArgs { a: string }
    export interface ExtendedArgs { a: string; b?: string }
    export interface WidenedOutput { a: string }
    export type Mapped = { [K in "a"]?: string };
    export interface NestedArgs { list: { a?: string }[] }
    export declare function f(a: string, b: string): void;`;
  const names = typeBreaks(library(released), library(now)).map((text) => text.split(":")[0]);
  expect(names.sort()).toEqual([
    "Gone",
    "Mapped.b",
    "NarrowedArgs",
    "NestedArgs.list.b",
    "WidenedArgs",
    "WidenedOutput",
    "f",
  ]);
});

type Declarations = Record<string, string>;

/** Users read values of all types, and also write values of these. */
const WRITTEN = /Args$|^(VmWants|K0sMember|SeedGate|SiteDefinition)$/;

/** Exports that a user's program can no longer use as it did with the release. */
function typeBreaks(released: Declarations, now: Declarations): string[] {
  const { checker, exportsOf } = compile({ released, now });
  const today = exportsOf("now");
  return [...exportsOf("released")].flatMap(([name, was]) => {
    const is = today.get(name);
    if (is === undefined) return [`${name}: is gone`];
    // TypeScript cannot relate two copies of its recursive generic types. So their text must stay,
    // and SiteDefinition, which is all that they import, is compared like any other export.
    if (name === "defineSite" && sourceText(was) === sourceText(is)) return [];
    const isPassable = !WRITTEN.test(name) || checker.isTypeAssignableTo(was, is);
    return [
      ...(checker.isTypeAssignableTo(is, was) ? [] : [`${name}: cannot be read`]),
      ...(isPassable ? [] : [`${name}: cannot be passed`]),
      ...lostProperties(checker, name, [was], [is], new Set()),
    ];
  });
}

const sourceText = (type: ts.Type) =>
  type.getCallSignatures()[0]?.getDeclaration().getSourceFile().text;

/** A type without an optional property is still assignable, so the names are compared too. */
function lostProperties(
  checker: ts.TypeChecker,
  path: string,
  was: readonly ts.Type[],
  is: readonly ts.Type[],
  seen: Set<ts.Symbol>,
): string[] {
  const now = is.flatMap((type) => propertiesOf(checker, type));
  return was
    .flatMap((type) => propertiesOf(checker, type))
    .flatMap((property) => {
      if (seen.has(property)) return [];
      seen.add(property);
      const at = `${path}.${property.name}`;
      const same = now.filter(({ name }) => name === property.name);
      if (same.length === 0) return [`${at}: is gone`];
      const types = same.map((one) => checker.getTypeOfSymbol(one));
      return lostProperties(checker, at, [checker.getTypeOfSymbol(property)], types, seen);
    });
}

/** The package's own properties of a type, also of its variants, elements and instances. */
function propertiesOf(checker: ts.TypeChecker, whole: ts.Type): ts.Symbol[] {
  // The loop also visits what it adds, and each type once: JSON contains itself.
  const types = new Set([whole]);
  for (const type of types) {
    const parts = [
      ...(type.isUnion() ? type.types : []),
      ...checker.getIndexInfosOfType(type).map((index) => index.type),
      ...type.getConstructSignatures().map((one) => one.getReturnType()),
    ];
    for (const part of parts) types.add(part);
  }
  return [...types]
    .filter(({ flags }) => flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection))
    .flatMap((type) =>
      type.getProperties().filter(({ declarations }) => {
        // A property of a mapped type can lack a declaration of its own.
        const places = declarations ?? type.getSymbol()?.declarations ?? [];
        return places.length > 0 && !places.some(isOfDependency);
      }),
    );
}

const isOfDependency = (place: ts.Node): boolean =>
  place.getSourceFile().fileName.includes("/node_modules/");

/** One program with each set of declarations in a directory that exists only in memory. */
function compile(sets: Record<string, Declarations>): {
  checker: ts.TypeChecker;
  exportsOf: (set: string) => Map<string, ts.Type>;
} {
  const root = join(checkout, "in-memory");
  const files = new Map(
    Object.entries(sets).flatMap(([set, texts]) =>
      // Classes with private members are never assignable to each other.
      Object.entries(texts).map(
        ([path, text]) =>
          [join(root, set, path), text.replace(/^ *(private |#private;).*/gm, "")] as const,
      ),
    ),
  );
  const options: ts.CompilerOptions = {
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.es2023.d.ts"],
    types: [],
    strict: true,
    exactOptionalPropertyTypes: true,
  };
  const host: ts.CompilerHost = {
    ...ts.createCompilerHost(options),
    directoryExists: (path) => path.startsWith(root) || ts.sys.directoryExists(path),
    fileExists: (path) => files.has(path) || ts.sys.fileExists(path),
    getSourceFile: (path, version) =>
      ts.createSourceFile(path, files.get(path) ?? ts.sys.readFile(path) ?? "", version),
  };
  const program = ts.createProgram([...files.keys()], options, host);
  const checker = program.getTypeChecker();
  // An import that fails would make its types `any`, which is compatible with everything.
  const own = program.getSourceFiles().filter(({ fileName }) => files.has(fileName));
  const errors = own.flatMap((file) => program.getSemanticDiagnostics(file));
  expect(ts.formatDiagnostics(errors, host)).toBe("");

  const exportsOf = (set: string): Map<string, ts.Type> => {
    const library = program.getSourceFile(join(root, set, "library.d.ts"));
    const module = library && checker.getSymbolAtLocation(library);
    if (module === undefined) throw new Error(`${set} has no library.d.ts`);
    return new Map(
      checker.getExportsOfModule(module).map((exported) => {
        const isAlias = exported.flags & ts.SymbolFlags.Alias;
        const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
        const isValue = symbol.flags & ts.SymbolFlags.Value;
        const type = isValue
          ? checker.getTypeOfSymbol(symbol)
          : checker.getDeclaredTypeOfSymbol(symbol);
        return [exported.name, type];
      }),
    );
  };
  return { checker, exportsOf };
}
