/** What was copied to a host gets a GC root before anything waits: the host may delete it. */
import { parseFacts } from "../../../../../provider/clients/host/facts/hostFacts";
import { copy } from "../../../../../provider/clients/host/nix";
import { Wait, pause } from "../../../../../provider/base/wait";
import { makeRecord } from "../../../../../provider/base/ownership";
import { nixosSystem } from "../../../../../provider/resources/nixosSystem";
import { inputs } from "../../../../../contract/resources/nixosSystem";
import { nixClosure } from "../../../../../provider/resources/nixClosure";
import { closure, storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";

jest.mock("../../../../../provider/clients/host/nix");

const factsWith = (...lines: string[]) =>
  parseFacts("h", [...healthyFacts().slice(0, -1), ...lines, "probed"], 1);

beforeEach(() => {
  jest.mocked(copy).mockReset();
});

test.each([
  ["operator", storePath("new")],
  ["host", storePath("new.drv")],
])("a system with `build: %s` has one before its host's turn", async (build, copied) => {
  const context = contextOf(urn("NixosSystem"));
  const host = context.pool.get("h");
  jest.spyOn(host, "read").mockResolvedValue(factsWith(`system\tcurrent\t${storePath("old")}`));
  const operate = jest.spyOn(host, "operate").mockRejectedValue(new Error("enough"));
  const paths = { toplevel: storePath("new"), drvPath: storePath("new.drv") };
  const wanted = inputs.parse({ host: "h", build, ...paths });
  const made = nixosSystem.converge(context, wanted, undefined, undefined);
  await expect(made).rejects.toThrow("enough");
  expect(copy).toHaveBeenCalledTimes(1);
  const [, operation] = operate.mock.calls[0] ?? [];
  expect(operation).toMatchObject({ script: "system-build", parameters: { copied } });
});

test.each<["operator" | "host", number]>([
  ["operator", 1],
  ["host", 0],
])("a closure with `build: %s` waits for nothing after its copy", async (build, early) => {
  const context = contextOf(urn("NixClosure"));
  const { builds } = context.pool.limitsOf("h");
  builds.limitTo(1);
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  const other = builds.run(new Wait("h", context), () => ended);
  const facts = factsWith(`record\tclosures\tkc1\t${makeRecord(urn("NixClosure"), {})}`);
  const operate = jest.spyOn(context.pool.get("h"), "operate").mockResolvedValue(facts);
  const wanted = { ...closure, host: "h", build, packages: {} };
  const made = nixClosure.converge(context, wanted, undefined, undefined);
  await pause(20, context.signal);
  expect(copy).toHaveBeenCalledTimes(early);
  expect(operate).toHaveBeenCalledTimes(early);
  end();
  await Promise.all([other, made]);
  expect(copy).toHaveBeenCalledTimes(1);
  expect(operate).toHaveBeenCalledTimes(1);
});
