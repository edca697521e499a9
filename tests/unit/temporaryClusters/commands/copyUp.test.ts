/** What `copy up` prints at its end. tests/lab/cli/copies.test.ts has the deployment. */
import { temporaryUpCommand } from "../../../../src/temporaryClusters/commands/command";
import { endUp } from "../../../../src/commands/deploy/result";
import { makeStdioTerminal } from "../../../../src/commands/terminal/terminal";

jest.mock("../../../../src/commands/deploy/result");
jest.mock("../../../../src/commands/stack/site", () => ({
  siteFile: () => ({ file: "dev.yaml" }),
  readWholeSite: () => ({
    model: { copies: { count: 2, lifetimeSeconds: 60 }, gitOps: { tree: { directory: "." } } },
  }),
  hostsConfig: () => ({}),
}));
jest.mock("../../../../src/commands/lock/backend", () => ({
  ...jest.requireActual<object>("../../../../src/commands/lock/backend"),
  TaggedStackBackend: {
    open: () => ({
      base: "dev",
      directory: ".",
      qualified: (stack: string) => `org/${stack}`,
      withEngine: () => ({ state: "deployed" }),
    }),
  },
}));
jest.mock("../../../../src/temporaryClusters/commands/leases", () => ({
  ...jest.requireActual<object>("../../../../src/temporaryClusters/commands/leases"),
  TemporaryLeases: jest.fn((backend: object) => ({
    backend,
    all: () => [],
    withLock: (_caller: object, _holder: string, _unlocks: boolean, work: () => unknown) => work(),
  })),
}));
jest.mock("../../../../src/temporaryClusters/commands/take", () => ({
  gitHeadCommit: () => undefined,
  describeLeaseHolder: () => "",
  leaseFreeCluster: () => ({ stack: "dev-2", number: 2, lease: { holder: "pr-17", expires: "" } }),
}));

async function printed(json: boolean): Promise<string> {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const terminal = { ...makeStdioTerminal(), print, note: () => undefined };
  jest.mocked(endUp).mockImplementation((output, { words }) => {
    output.print(words?.good ?? "");
    return Promise.resolve(5);
  });
  const flags = { directory: ".", stack: "org/dev", json };
  expect(await temporaryUpCommand(terminal, "pr-17", flags)).toBe(5);
  return lines.join("\n");
}

test("the text is the ending of this copy", async () => {
  expect(await printed(false)).toMatch(/^dev-2 is up /);
  expect(jest.mocked(endUp).mock.lastCall?.[1].flags.stack).toBe("org/dev-2");
});

test("--json prints only JSON", async () => {
  expect(JSON.parse(await printed(true))).toMatchObject({ stack: "dev-2", holder: "pr-17" });
});
