/**
 * Refuses mistakes that would silently drop keys of a site, such as `protect` or a VM: a key that
 * is written twice, an imported name without a value, and the spread of what has no keys. They
 * are refused also without TypeScript. commands/stack/typeCheck finds other mistakes.
 * After an edit, rename the cache in process.ts: jiti does not notice a changed plugin.
 */
import type * as Babel from "@babel/core";
import { RUN_CHECKS_GLOBAL as CHECKS } from "./runChecks";

type Api = typeof Babel;
type Name = Babel.types.Identifier | Babel.types.StringLiteral;

const nameOf = (node: Name): string => (node.type === "Identifier" ? node.name : node.value);

/** A plugin for the Babel in jiti. It runs after the imports of types are removed. */
export function strictSitePlugin({ template, types }: Api): Babel.PluginObj {
  const deferred = (code: string): Babel.types.Statement =>
    template.statement.ast(`${CHECKS}.defer(() => ${code});`);
  // Babel also visits the nodes that this plugin adds.
  const checked = new WeakSet<Babel.Node>();
  const skipLater = <T extends Babel.Node>(added: T): T => {
    types.traverseFast(added, (node) => void checked.add(node));
    return added;
  };
  return {
    visitor: {
      ImportDeclaration(path): void {
        const { source, specifiers } = path.node;
        preferTypeScript(source);
        for (const one of specifiers) {
          if (one.type !== "ImportSpecifier") continue;
          path.insertAfter(skipLater(deferred(importCheck(source, one))));
        }
      },
      ExportAllDeclaration: ({ node }): void => preferTypeScript(node.source),
      ExportNamedDeclaration(path): void {
        const { source, specifiers, exportKind } = path.node;
        if (!source || exportKind === "type") return;
        preferTypeScript(source);
        for (const one of specifiers) {
          if (one.type !== "ExportSpecifier" || one.exportKind === "type") continue;
          path.insertAfter(deferred(exportCheck(source, one.local)));
        }
      },
      Identifier(path): void {
        const { node, parent, scope } = path;
        if (checked.has(node) || !types.isReferenced(node, parent)) return;
        const declared = scope.getBinding(node.name)?.path;
        if (parent.type === "ExportSpecifier" || declared?.node.type !== "ImportSpecifier") return;
        if (declared.parent.type !== "ImportDeclaration") return;
        const check = importCheck(declared.parent.source, declared.node);
        path.replaceWith(skipLater(template.expression.ast(`(${check}, ${node.name})`)));
      },
      ObjectExpression({ node }): void {
        refuseRepeatedKey(node);
        for (const one of node.properties) {
          if (one.type !== "SpreadElement") continue;
          const check = template.expression.ast(`${CHECKS}.spread`);
          one.argument = types.callExpression(check, [one.argument]);
        }
      },
    },
  };
}

/** As for `tsc`, `./a.js` means `./a.ts` if that exists. process.ts has the order of endings. */
function preferTypeScript(source: Babel.types.StringLiteral): void {
  if (source.value.startsWith(".")) source.value = source.value.replace(/\.js$/, "");
}

/** Code that throws unless `source` exports the name. */
const exportCheck = (source: Name, name: Name): string =>
  `${CHECKS}.requireExport(require, ${quote(source)}, ${quote(name)})`;

/** The same for an imported name. It costs nothing if the name has a value. */
const importCheck = (source: Name, { local, imported }: Babel.types.ImportSpecifier): string =>
  `${local.name} === undefined && ${exportCheck(source, imported)}`;

const quote = (name: Name): string => JSON.stringify(nameOf(name));

function refuseRepeatedKey({ properties }: Babel.types.ObjectExpression): void {
  const seen = new Set<string>();
  for (const one of properties) {
    if (one.type !== "ObjectProperty" || one.computed) continue;
    if (one.key.type !== "Identifier" && one.key.type !== "StringLiteral") continue;
    if (seen.has(nameOf(one.key))) {
      const error = new Error(`the key ${nameOf(one.key)} is written twice`);
      throw Object.assign(error, { loc: one.key.loc?.start, code: "BABEL_PARSE_ERROR" });
    }
    seen.add(nameOf(one.key));
  }
}
