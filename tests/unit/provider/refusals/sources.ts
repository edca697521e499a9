/** Finds the refusals in the provider's sources, and the functions that a preview can call. */
import { readFileSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import ts from "typescript";

/** Path below provider/ -> text. */
export type Sources = ReadonlyMap<string, string>;

/** A function of a script or of the provider, or the top level of a script. */
export interface Unit {
  /** `FILE NAME`. FILE is the name of a script, or the last folder and the name of a module. */
  id: string;
  /** The number of its `fail` commands, or of the errors that it creates. */
  refusals: number;
  /** The ids of what it may call. */
  uses: string[];
  /** A preview calls it directly. */
  isEntry: boolean;
}

const FOLDERS = ["scripts", "resources", "rollout", "backup", "clients", "lifecycle"];
/** The members of a `Resource` that run in a preview. */
const OF_PREVIEW = ["check", "observe", "requireRecords", "refuse", "foresee", "explain", "find"];

export function readSources(provider: string): Sources {
  const paths = FOLDERS.flatMap((folder) =>
    readdirSync(join(provider, folder), { recursive: true, encoding: "utf8" })
      .filter((path) => /\.(sh|ts)$/.test(path))
      .map((path) => join(folder, path)),
  );
  return new Map(paths.map((path) => [path, readFileSync(join(provider, path), "utf8")]));
}

export function unitsOf(sources: Sources): Unit[] {
  return [...sources].flatMap(([path, text]) =>
    path.endsWith(".sh") ? ofScript(basename(path, ".sh"), text) : ofModule(path, text),
  );
}

/** The ids of all that a preview may call. */
export function previewed(units: readonly Unit[]): Set<string> {
  const uses = new Map(units.map((unit) => [unit.id, unit.uses]));
  // It creates every client, also those that only `up` calls.
  uses.delete("lifecycle/pool HostPool");
  const found = new Set(units.filter(({ isEntry }) => isEntry).map(({ id }) => id));
  for (const id of found) for (const used of uses.get(id) ?? []) found.add(used);
  return found;
}

/** A preview runs obstacles.sh, which calls the functions of guards.sh. */
function ofScript(file: string, text: string): Unit[] {
  const bodies = new Map<string, string>();
  let name = "main";
  for (const line of text.split("\n").filter((one) => !/^\s*#/.test(one))) {
    const begun = /^(\w+)\(\) [{(]$/.exec(line)?.[1];
    if (begun !== undefined) name = begun;
    else if (/^[})]$/.test(line)) name = "main";
    else bodies.set(name, `${bodies.get(name) ?? ""}${line}\n`);
  }
  return [...bodies].map(([own, body]) => ({
    id: `${file} ${own}`,
    refusals: body.match(/(^|[|&;{)]|\bthen|\belse)\s*fail\s/gm)?.length ?? 0,
    uses: (body.match(/\w+/g) ?? []).flatMap((word) => [`obstacles ${word}`, `guards ${word}`]),
    isEntry: file === "obstacles" && own === "main",
  }));
}

const moduleOf = (path: string): string => `${basename(dirname(path))}/${basename(path, ".ts")}`;

function ofModule(path: string, text: string): Unit[] {
  const { statements } = ts.createSourceFile(path, text, ts.ScriptTarget.Latest);
  const imported = new Map(statements.flatMap((one) => importsOf(path, one)));
  const own = (name: string): string => `${moduleOf(path)} ${name}`;
  return statements.flatMap(declarationsOf).map(({ name, node, isMember }) => {
    const id = own(isMember ? `.${name}` : name);
    const unit: Unit = {
      id,
      refusals: 0,
      uses: [],
      isEntry: isMember && OF_PREVIEW.includes(name),
    };
    const visit = (child: ts.Node): void => {
      if (ts.isIdentifier(child)) unit.uses.push(imported.get(child.text) ?? own(child.text));
      if (ts.isNewExpression(child) && nameOf(child.expression) === "ProviderError") {
        unit.refusals += 1;
      }
      if (ts.isPropertyAccessExpression(child)) visit(child.expression);
      else ts.forEachChild(child, visit);
    };
    visit(node);
    return unit;
  });
}

const nameOf = (node: ts.Node | undefined): string =>
  node !== undefined && ts.isIdentifier(node) ? node.text : "";

/** The local names, each with the id of what it stands for. */
function importsOf(path: string, statement: ts.Statement): [string, string][] {
  if (!ts.isImportDeclaration(statement)) return [];
  const { moduleSpecifier: from, importClause } = statement;
  const names = importClause?.namedBindings;
  if (!ts.isStringLiteral(from) || names === undefined || !ts.isNamedImports(names)) return [];
  const file = moduleOf(join(dirname(path), from.text));
  return names.elements.map(({ name, propertyName }) => [
    name.text,
    `${file} ${(propertyName ?? name).text}`,
  ]);
}

interface Declaration {
  name: string;
  node: ts.Node;
  /** It is a member of a `Resource`. */
  isMember: boolean;
}

function declarationsOf(node: ts.Statement): Declaration[] {
  if (ts.isFunctionDeclaration(node) || ts.isClassDeclaration(node)) {
    return [{ name: nameOf(node.name), node, isMember: false }];
  }
  if (!ts.isVariableStatement(node)) return [];
  return node.declarationList.declarations.flatMap((one): Declaration[] => {
    const { type, initializer } = one;
    const isResource = type && ts.isTypeReferenceNode(type) && nameOf(type.typeName) === "Resource";
    return isResource && initializer && ts.isObjectLiteralExpression(initializer)
      ? initializer.properties.map((part) => ({
          name: nameOf(part.name),
          node: part,
          isMember: true,
        }))
      : [{ name: nameOf(one.name), node: one, isMember: false }];
  });
}
