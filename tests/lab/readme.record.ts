/**
 * Records the README's preview in the lab of `npm run lab`, and changes nothing there.
 * CONTRIBUTING.md has the command. Lab file 41 checks that its plan of Flux is current.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { checkout } from "../../lab/paths";
import { writeRecording } from "../previewRecordings";
import { previewOfCommit } from "./fluxPreview";

test("a VM gets more memory, and a commit changes the tree", async () => {
  const file = join(checkout, "stacks", "lab.yaml");
  const text = readFileSync(file, "utf8");
  const site = parseDocument(text);
  site.setIn(["vms", "kw2", "memory"], "224MiB");
  writeFileSync(file, site.toString());
  try {
    const recording = await previewOfCommit(join(checkout, ".site", "gitops"));
    expect(recording).toMatchObject({ exitCode: 0 });
    writeRecording("flux", recording);
  } finally {
    writeFileSync(file, text);
  }
});
