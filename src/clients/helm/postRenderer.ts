/** Helm's post-renderer for leftOut.ts: removes the objects of the kinds in its arguments. */
import { text } from "node:stream/consumers";
import { parseDocument } from "yaml";

const kinds = process.argv.slice(2);

/** Helm has unpacked lists. Only objects that mention one of the kinds are parsed. */
function isLeftOut(object: string): boolean {
  if (!kinds.some((kind) => object.includes(kind.replace(/.*\//, "")))) return false;
  const document = parseDocument(object);
  return kinds.includes([document.get("apiVersion"), document.get("kind")].join("/"));
}

void text(process.stdin).then((input) => {
  const kept = input.split(/(?<=\n)---\n/).filter((object) => !isLeftOut(object));
  // Helm rejects an empty output.
  process.stdout.write(`---\n${kept.join("---\n")}`);
});
