/** The files in examples/recipes, as a reader finds them: through the links of a page. */
import { extname, join } from "node:path";
import { links, read, section } from "./documents";

/** A section of a page, followed by each recipe that it links to, as a fenced block. */
export function sectionWithRecipes(page: string, title: string): string {
  const text = section(page, title);
  const recipes = links(text).filter((target) => target.startsWith("../examples/recipes/"));
  const fence = "```";
  const fenced = recipes.map(
    (target) => `${fence}${extname(target).slice(1)}\n${read(join("docs", target))}${fence}\n`,
  );
  return [text, ...fenced].join("\n");
}
