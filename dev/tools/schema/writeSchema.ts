/** Writes what is made from the schema, the commands and the tables: `npm run schema`. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../support/paths";
import { changesPage } from "./changesPage";
import { commandsPage } from "./commandsPage";
import { jsonSchema } from "./jsonSchema";
import { libraryPage } from "./libraryPage";
import { resourceProperties } from "./resourceProperties";
import { siteFilePage } from "./siteFilePage";
import { siteTypes } from "./siteTypes";

writeFileSync(join(checkout, "site.schema.json"), jsonSchema());
writeFileSync(join(checkout, "src", "site", "module", "definition.ts"), siteTypes());
writeFileSync(join(checkout, "docs", "changes.md"), changesPage());
writeFileSync(join(checkout, "docs", "site-file.md"), siteFilePage());
writeFileSync(join(checkout, "src", "contract", "resources", "generated.ts"), resourceProperties());
writeFileSync(join(checkout, "docs", "library.md"), libraryPage());
writeFileSync(join(checkout, "docs", "commands.md"), commandsPage());
