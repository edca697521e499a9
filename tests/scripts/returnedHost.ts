/** Runs the commands for a returned host against the sandboxes of movedVm.ts. */
import { parseProviderConfig } from "../../src/base/parseConfig";
import { readUrnPrefix } from "../../src/commands/pulumi/config";
import { hostsConfig } from "../../src/commands/stack/site";
import { readRecordedState } from "../../src/commands/stack/state";
import type { Terminal } from "../../src/commands/terminal/terminal";
import { hosts, siteWith, stack } from "./movedVm";

// The mocks apply only to modules that load after this one, so tests get the commands from here.
export { pvcRescueCommand } from "../../src/recovery/commands/rescue/command";
export { keepOffCommand } from "../../src/commands/machines/keepOff";

jest.mock("../../src/commands/pulumi/config", () => ({ readUrnPrefix: jest.fn() }));
jest.mock("../../src/commands/stack/state", () => ({ readRecordedState: jest.fn() }));
jest.mock("../../src/commands/stack/site", () => ({
  siteFile: jest.fn(),
  readSiteModel: () => mockSite,
  hostsConfig: jest.fn(),
}));

let mockSite: object;
export const PREFIX = "urn:pulumi:lab::model::";
export const FLAGS = { directory: ".", stack: "lab" };

/** The site file has kc1 on `placed`. Returns the terminal for a command, and what it has shown. */
export function standInForProject(placed: string, urnPrefix = PREFIX) {
  const config = parseProviderConfig(hosts.config());
  const resources = [...stack.state].map(([key, recorded]) => {
    const type = `microvm:index:${key.split(" ")[0]}`;
    return { ...recorded, type, urn: `${PREFIX}${type}::${key.split(" ")[1]}` };
  });
  mockSite = {
    hypervisors: [{ name: "hv1", forget: hosts.forgetsHv1 }, { name: "hv2" }],
    vms: [{ name: "kc1", hypervisor: placed }],
  };
  jest.mocked(hostsConfig).mockResolvedValue(config);
  jest.mocked(readUrnPrefix).mockReturnValue(urnPrefix);
  const readState = jest.mocked(readRecordedState);
  if (resources.length === 0) readState.mockRejectedValue(new Error("no stack named lab"));
  else readState.mockResolvedValue({ config, resources, prefix: PREFIX });

  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const terminal: Terminal = {
    print,
    note: print,
    paint: (_, text) => text,
    during: (_, work) => work(),
  };
  return { terminal, shown: () => lines.join("\n") };
}

/** Gives hv1 up, and makes kc1 on hv2. The old kc1 still runs. */
export async function replaceVmOnHv2(): Promise<void> {
  const ofHv2 = Object.entries(siteWith("hv2")).slice(1);
  hosts.forgetsHv1 = true;
  await stack.up(Object.fromEntries(ofHv2.slice(0, 1)));
  await stack.up(Object.fromEntries(ofHv2));
}
