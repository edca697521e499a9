/** The provider can tell a stated root or port 22 from silence, and no preview shows that. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import { providerHostsJson } from "../../../../components/providerInputs";
import { checkout } from "../../../../dev/lab/paths";
import { diffProviderConfig } from "../../../../src/provider/protocol/configuration";
import { parseSite } from "../../../siteFiles";

function configWith(ssh: object): { hosts: string } {
  const file = join(checkout, "stacks", "lab.yaml");
  const document = parseDocument(readFileSync(file, "utf8"));
  document.delete("gitops");
  for (const [key, value] of Object.entries(ssh)) document.setIn(["ssh", key], value);
  return { hosts: providerHostsJson(parseSite(document.toString(), file).hypervisors) };
}

test("a stated default reaches the provider, and is no change", () => {
  const [silent, stated] = [configWith({}), configWith({ user: "root", port: 22 })];
  expect(silent.hosts).not.toContain("Stated");
  const marks = { isUserStated: true, isPortStated: true };
  expect(parseProviderConfig(stated).hosts["hv1"]).toMatchObject(marks);
  expect([...diffProviderConfig(silent, stated).keys()]).toEqual([]);
  expect([...diffProviderConfig(silent, configWith({ user: "ops" })).keys()]).toEqual(["hosts"]);
});
