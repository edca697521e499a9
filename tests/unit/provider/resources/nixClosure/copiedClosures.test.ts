/** What was copied to a host gets a GC root before anything waits: the host may delete it. */
import { parseFacts } from "../../../../../provider/clients/host/facts/hostFacts";
import { existsSync } from "node:fs";
import { ProviderError } from "../../../../../provider/base/errors";
import { build, copy } from "../../../../../provider/clients/host/nix";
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
])("a system with `build: %s` has one before its host's turn", async (place, copied) => {
  const context = contextOf(urn("NixosSystem"));
  const host = context.pool.get("h");
  jest.spyOn(host, "read").mockResolvedValue(factsWith(`system\tcurrent\t${storePath("old")}`));
  const operate = jest.spyOn(host, "operate").mockRejectedValue(new Error("enough"));
  const paths = { toplevel: storePath("new"), drvPath: storePath("new.drv") };
  const wanted = inputs.parse({ host: "h", build: place, ...paths });
  const made = nixosSystem.converge(context, wanted, undefined, undefined);
  await expect(made).rejects.toThrow("enough");
  expect(copy).toHaveBeenCalledTimes(1);
  const [, operation] = operate.mock.calls[0] ?? [];
  expect(operation).toMatchObject({ script: "system-build", parameters: { copied } });
});

test.each<["operator" | "host", number]>([
  ["operator", 1],
  ["host", 0],
])("a closure with `build: %s` waits for nothing after its copy", async (place, early) => {
  const context = contextOf(urn("NixClosure"));
  const { builds } = context.pool.limitsOf("h");
  builds.limitTo(1);
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  const other = builds.run(new Wait("h", context), () => ended);
  const facts = factsWith(`record\tclosures\tkc1\t${makeRecord(urn("NixClosure"), {})}`);
  const operate = jest.spyOn(context.pool.get("h"), "operate").mockResolvedValue(facts);
  const wanted = { ...closure, host: "h", build: place, packages: {} };
  const made = nixClosure.converge(context, wanted, undefined, undefined);
  await pause(20, context.signal);
  expect(copy).toHaveBeenCalledTimes(early);
  expect(operate).toHaveBeenCalledTimes(early);
  end();
  await Promise.all([other, made]);
  expect(copy).toHaveBeenCalledTimes(1);
  expect(operate).toHaveBeenCalledTimes(1);
});

describe("after a garbage collection", () => {
  const collected = new ProviderError("collected", "h: a path is gone");
  const wanted = { ...closure, host: "h", build: "operator", packages: {} } as const;

  /** `losses`: how many copies the host deletes. */
  function converge(losses: number): { made: Promise<unknown>; steps: string[] } {
    const context = contextOf(urn("NixClosure"));
    const facts = factsWith(`record\tclosures\tkc1\t${makeRecord(urn("NixClosure"), {})}`);
    const steps: string[] = [];
    jest.mocked(copy).mockImplementation(() => {
      const roots = jest.mocked(build).mock.lastCall?.[3] ?? "";
      steps.push(existsSync(roots) ? "copy" : "copy without local roots");
      return Promise.resolve();
    });
    jest.spyOn(context.pool.get("h"), "operate").mockImplementation((_call, { script }) => {
      steps.push(script);
      const isLost = script === "closure-apply" && (losses -= 1) >= 0;
      return isLost ? Promise.reject(collected) : Promise.resolve(facts);
    });
    return { made: nixClosure.converge(context, wanted, undefined, undefined), steps };
  }

  test("the closure gets temporary roots, and is copied again", async () => {
    const { made, steps } = converge(1);
    await made;
    expect(steps).toEqual(["copy", "closure-apply", "closure-expect", "copy", "closure-apply"]);
  });

  test("that never ends, the error names the collector", async () => {
    await expect(converge(Infinity).made).rejects.toThrow(/garbage collector .* 4 copies of kc1/);
  });
});
