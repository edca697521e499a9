/** What was copied to a host gets a GC root before anything waits: the host may delete it. */
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { existsSync } from "node:fs";
import { ProviderError } from "../../../../../src/base/errors";
import { buildDerivations, copyClosureToHost } from "../../../../../src/clients/host/nix";
import { Wait } from "../../../../../src/base/wait";
import { makeOwnershipRecord } from "../../../../../src/base/ownership";
import { nixosSystemResource } from "../../../../../src/provider/resources/nixosSystem";
import { inputs } from "../../../../../src/contract/resources/nixosSystem";
import { nixClosureResource } from "../../../../../src/provider/resources/nixClosure";
import { closure, storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";

jest.mock("../../../../../src/clients/host/nix");

const factsWith = (...lines: string[]) =>
  parseHostFacts("h", [...healthyFacts().slice(0, -1), ...lines, "probed"], 1);

beforeEach(() => {
  jest.mocked(copyClosureToHost).mockReset();
  jest.mocked(buildDerivations).mockReset();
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
  const made = nixosSystemResource.converge(context, wanted, undefined, undefined);
  await expect(made).rejects.toThrow("enough");
  expect(copyClosureToHost).toHaveBeenCalledTimes(1);
  const [, operation] = operate.mock.calls[0] ?? [];
  expect(operation).toMatchObject({ script: "system-build", parameters: { copied } });
});

test.each<["operator" | "host", number]>([
  ["operator", 1],
  ["host", 0],
])("a single closure with `build: %s` waits for nothing after its copy", async (place, early) => {
  const context = contextOf(urn("NixClosure"));
  const { builds } = context.pool.limitsOf("h");
  builds.limitTo(1);
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  const other = builds.run(new Wait("h", context), () => ended);
  const facts = factsWith(`record\tclosures\tkc1\t${makeOwnershipRecord(urn("NixClosure"), {})}`);
  const operate = jest.spyOn(context.pool.get("h"), "operate").mockResolvedValue(facts);
  const wanted = { ...closure, host: "h", build: place, packages: {} };
  let status = (): void => undefined;
  const queued = new Promise<void>((resolve) => (status = resolve));
  const made = nixClosureResource.converge({ ...context, status }, wanted, undefined, undefined);
  if (early > 0) await made;
  else await queued;
  expect(copyClosureToHost).toHaveBeenCalledTimes(early);
  expect(operate).toHaveBeenCalledTimes(early);
  end();
  await Promise.all([other, made]);
  expect(copyClosureToHost).toHaveBeenCalledTimes(1);
  expect(operate).toHaveBeenCalledTimes(1);
});

describe("after a garbage collection", () => {
  const collected = new ProviderError("collected", "h: a path is gone");
  const wanted = { ...closure, host: "h", build: "operator", packages: {} } as const;

  /** `losses`: how many copies the host deletes. */
  function converge(losses: number): { made: Promise<unknown>; steps: string[] } {
    const context = contextOf(urn("NixClosure"));
    const facts = factsWith(`record\tclosures\tkc1\t${makeOwnershipRecord(urn("NixClosure"), {})}`);
    const steps: string[] = [];
    jest.mocked(copyClosureToHost).mockImplementation(() => {
      const roots = jest.mocked(buildDerivations).mock.lastCall?.[3] ?? "";
      steps.push(existsSync(roots) ? "copy" : "copy without local roots");
      return Promise.resolve();
    });
    jest.spyOn(context.pool.get("h"), "operate").mockImplementation((_call, { script }) => {
      steps.push(script);
      const isLost = script === "closure-apply" && (losses -= 1) >= 0;
      return isLost ? Promise.reject(collected) : Promise.resolve(facts);
    });
    return { made: nixClosureResource.converge(context, wanted, undefined, undefined), steps };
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

describe("closures that a host lacks at the same time", () => {
  const NAMES = ["a", "b", "c"];
  const outputs = NAMES.map((name) => storePath(name));
  const derivations = NAMES.map((name) => storePath(`${name}.drv`));

  /** `lost`: the closure whose first copy the host deletes. */
  function convergeAll(place: "operator" | "host", lost = ""): Promise<string[]> {
    const context = contextOf(urn("NixClosure"));
    const record = makeOwnershipRecord(urn("NixClosure"), {});
    const facts = factsWith(...NAMES.map((name) => `record\tclosures\t${name}\t${record}`));
    jest.spyOn(context.pool.get("h"), "operate").mockImplementation((_call, { parameters }) => {
      if (parameters["name"] !== lost) return Promise.resolve(facts);
      lost = "";
      return Promise.reject(new ProviderError("collected", "h: a path is gone"));
    });
    const converge = (name: string): Promise<string> => {
      const roots = { runner: { drvPath: storePath(`${name}.drv`), outPath: storePath(name) } };
      const wanted = { ...closure, name, roots, host: "h", build: place, packages: {} };
      return nixClosureResource
        .converge(context, wanted, undefined, undefined)
        .then(() => "made", String);
    };
    return Promise.all(NAMES.map(converge));
  }
  const copied = () => jest.mocked(copyClosureToHost).mock.calls.map(([, , , paths]) => paths);
  const built = () => jest.mocked(buildDerivations).mock.calls.map(([, , paths]) => paths);

  test("share one build and one copy", async () => {
    expect(await convergeAll("operator")).toEqual(["made", "made", "made"]);
    expect([built(), copied()]).toEqual([[derivations], [outputs]]);
  });

  test("share one copy of their derivations, if the host builds", async () => {
    expect(await convergeAll("host")).toEqual(["made", "made", "made"]);
    expect([built(), copied()]).toEqual([[], [derivations]]);
  });

  test("a build that fails is the error of one VM, and the others are copied", async () => {
    jest.mocked(buildDerivations).mockImplementation((_call, name, paths) => {
      if (!paths.includes(storePath("b.drv"))) return Promise.resolve();
      return Promise.reject(new ProviderError("nix", `${name}: no build`));
    });
    const results = await convergeAll("operator");
    expect(results).toEqual(["made", expect.stringMatching(/: b: no build$/), "made"]);
    expect(copied()).toEqual([[storePath("a")], [storePath("c")]]);
  });

  test("only the one that the host has deleted is copied again", async () => {
    expect(await convergeAll("operator", "c")).toEqual(["made", "made", "made"]);
    expect(copied()).toEqual([outputs, [storePath("c")]]);
  });
});
