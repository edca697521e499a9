/**
 * Refuses two mistakes that would silently drop keys of a site, such as `protect` or a VM: a key
 * that is written twice, and the import of a name that does not exist. No command runs the type
 * checker. After an edit, rename the cache in process.ts: jiti does not notice a changed plugin.
 */
import type * as Babel from "@babel/core";

type Api = typeof Babel;
type Name = Babel.types.Identifier | Babel.types.StringLiteral;

const nameOf = (node: Name): string => (node.type === "Identifier" ? node.name : node.value);

/** A plugin for the Babel in jiti. It runs after the imports of types are removed. */
export function strictSitePlugin(babel: Api): Babel.PluginObj {
  return {
    visitor: {
      ImportDeclaration(path): void {
        const { source, specifiers } = path.node;
        for (const one of specifiers) {
          if (one.type !== "ImportSpecifier") continue;
          const isUndefined = `${one.local.name} === undefined`;
          path.insertAfter(exportCheck(babel, source.value, nameOf(one.imported), isUndefined));
        }
      },
      ExportNamedDeclaration(path): void {
        const { source, specifiers, exportKind } = path.node;
        if (!source || exportKind === "type") return;
        for (const one of specifiers) {
          if (one.type !== "ExportSpecifier" || one.exportKind === "type") continue;
          path.insertAfter(exportCheck(babel, source.value, nameOf(one.local), "true"));
        }
      },
      ObjectExpression(path): void {
        const name = findRepeatedKey(path.node);
        if (name === undefined) return;
        const error = new Error(`the key ${nameOf(name)} is written twice`);
        throw Object.assign(error, { loc: name.loc?.start, code: "BABEL_PARSE_ERROR" });
      },
    },
  };
}

/** A statement that throws if the code in `condition` holds, and `source` lacks the name. */
function exportCheck(
  { template }: Api,
  source: string,
  name: string,
  condition: string,
): Babel.types.Statement {
  const isExported = `${JSON.stringify(name)} in require(${JSON.stringify(source)})`;
  const message = JSON.stringify(`${source} exports no value with the name ${name}`);
  return template.statement.ast(`if (${condition} && !(${isExported})) throw Error(${message});`);
}

function findRepeatedKey({ properties }: Babel.types.ObjectExpression): Name | undefined {
  const seen = new Set<string>();
  for (const one of properties) {
    if (one.type !== "ObjectProperty" || one.computed) continue;
    if (one.key.type !== "Identifier" && one.key.type !== "StringLiteral") continue;
    if (seen.has(nameOf(one.key))) return one.key;
    seen.add(nameOf(one.key));
  }
  return undefined;
}
