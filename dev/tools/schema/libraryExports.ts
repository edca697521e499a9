/** The functions and components that the package exports, from their source and its comments. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { checkout } from "../../support/paths";

export interface SourceMember {
  /** A function or a method has its parameters: `getVm(name)`. An optional name ends with `?`. */
  name: string;
  type: string;
  description: string;
}

export interface SourceComponent {
  name: string;
  description: string;
  /** Empty if only a Site makes the component. */
  inputs: SourceMember[];
  members: SourceMember[];
}

export function exportedFunctions(): SourceMember[] {
  return exportedValues().flatMap(({ name, node }) =>
    ts.isFunctionDeclaration(node) ? [describeMember(node, name)] : [],
  );
}

export function exportedComponents(): SourceComponent[] {
  return exportedValues().flatMap(({ name, node }) => {
    if (!ts.isClassDeclaration(node)) return [];
    if (node.heritageClauses?.[0]?.getText().endsWith("ComponentResource") !== true) return [];
    const offered = node.members.filter(isOffered);
    const argsName = offered.find(ts.isConstructorDeclaration)?.parameters[1]?.type?.getText();
    const interfaces = node.getSourceFile().statements.filter(ts.isInterfaceDeclaration);
    const args = interfaces.find((one) => one.name.text === argsName);
    return {
      name,
      description: commentText(node),
      inputs: args?.members.map((one) => describeMember(one)) ?? [],
      members: offered.filter((one) => one.name !== undefined).map((one) => describeMember(one)),
    };
  });
}

/** The names of all classes and functions. */
export const exportedNames = (): string[] => exportedValues().map(({ name }) => name);

function parse(module: string): ts.SourceFile {
  const file = join(checkout, "components", `${module}.ts`);
  return ts.createSourceFile(file, readFileSync(file, "utf8"), ts.ScriptTarget.Latest, true);
}

function exportedValues(): { name: string; node: ts.Node }[] {
  const lines = parse("index").statements.filter(ts.isExportDeclaration);
  return lines.flatMap(({ isTypeOnly, exportClause, moduleSpecifier }) => {
    if (isTypeOnly || !exportClause || !ts.isNamedExports(exportClause)) return [];
    const declared = parse(moduleSpecifier?.getText().slice(1, -1) ?? "").statements.filter(
      (one) => ts.isFunctionDeclaration(one) || ts.isClassDeclaration(one),
    );
    return exportClause.elements.map(({ name, propertyName = name }) => {
      const node = declared.find((one) => one.name?.text === propertyName.text);
      if (node === undefined) throw new Error(`${name.text} is neither a function nor a class`);
      return { name: name.text, node };
    });
  });
}

/** Whether it is neither private nor marked as internal. */
function isOffered(node: ts.NamedDeclaration): boolean {
  if (node.name !== undefined && ts.isPrivateIdentifier(node.name)) return false;
  if (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private) return false;
  return !ts.getJSDocTags(node).some(({ tagName }) => tagName.text === "internal");
}

type Typed = ts.NamedDeclaration & Partial<Record<"type" | "questionToken", ts.Node | undefined>>;

function describeMember(node: Typed, name: string = node.name?.getText() ?? ""): SourceMember {
  const isCalled = ts.isFunctionDeclaration(node) || ts.isMethodDeclaration(node);
  const call = isCalled
    ? `(${node.parameters.filter(isOffered).map(parameterName).join(", ")})`
    : "";
  const type = node.type?.getText().replaceAll("pulumi.", "") ?? "";
  const isOptional = node.questionToken !== undefined;
  return {
    name: `${name}${call}${isOptional ? "?" : ""}`,
    type: isOptional ? type.replace(/ \| undefined$/, "") : type,
    description: commentText(node),
  };
}

function parameterName({ name, questionToken, initializer }: ts.ParameterDeclaration): string {
  const text = ts.isIdentifier(name) ? name.text : "args";
  return (questionToken ?? initializer) === undefined ? text : `${text}?`;
}

/** The first paragraph of its comment, in one line. */
function commentText(node: ts.Node): string {
  const comment = ts.getJSDocCommentsAndTags(node).at(-1)?.comment;
  const [first = ""] = (ts.getTextOfJSDocComment(comment) ?? "").split("\n\n");
  return first.replaceAll(/\s+/g, " ");
}
