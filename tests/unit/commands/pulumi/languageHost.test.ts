/** The warning that the Pulumi of nixpkgs prints in each run stays out of our screens. */
import { diagnosticsInEvent, parseEngineEvents } from "../../../../src/commands/pulumi/events";

test.each([
  ["pulumi-language-nodejs", "/nix/store/0-pulumi-nodejs-3.273.0/bin", 0],
  ["pulumi-language-nodejs", "/usr/local/bin", 1],
  ["pulumi-resource-command", "/nix/store/0-pulumi-command-0.9.0/bin", 1],
])("%s in %s gives %d warnings", (plugin, directory, count) => {
  const message = `<{%reset%}>using ${plugin} from $PATH at ${directory}/${plugin}<{%reset%}>\n`;
  const line = JSON.stringify({ sequence: 0, diagnosticEvent: { message, severity: "warning" } });
  expect(parseEngineEvents(line).flatMap(diagnosticsInEvent)).toHaveLength(count);
});
