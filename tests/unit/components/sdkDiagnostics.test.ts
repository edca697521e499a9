/**
 * The faults of the SDK that components/sdk/diagnostics.ts repairs. Runs with the oldest and the
 * newest supported version.
 */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { inspect } from "node:util";
import * as pulumi from "@pulumi/pulumi";
import { EngineClient } from "@pulumi/pulumi/proto/engine_grpc_pb";
import { LogRequest } from "@pulumi/pulumi/proto/engine_pb";
import { resetOptions } from "@pulumi/pulumi/runtime/settings";
import { z } from "zod";

class Thing extends pulumi.CustomResource {}

const SDK = dirname(require.resolve("@pulumi/pulumi/package.json"));
const IS_NEWEST = SDK.endsWith("pulumi-newest");

/** A path as source-map-support reads it from the SDK's source maps. */
const MAPPED = "Error: x\n    at run (/p/node_modules/@pulumi/resource.ts:1:2)";

const messages: string[] = [];
/** The lengths of the formatted stack traces. */
const stackTraces: number[] = [];

beforeAll(async () => {
  // Nothing listens at the address. Only this method of the client is called.
  Object.assign(EngineClient.prototype, {
    log: (...words: unknown[]) => {
      for (const word of words) {
        if (word instanceof LogRequest) messages.push(word.getMessage());
        if (typeof word === "function") word.call(undefined);
      }
    },
  });
  resetOptions("project", "stack", -1, "127.0.0.1:9", "mock", false, "");
  await pulumi.runtime.setMocks({
    newResource: ({ name }) => ({ id: name, state: { key: pulumi.secret("canary") } }),
    call: () => ({}),
  });
  Error.prepareStackTrace = (_, frames) => {
    stackTraces.push(frames.length);
    return MAPPED;
  };
});

/** The debug messages of a registration whose answer has a secret. */
async function debugMessagesOf(name: string): Promise<string> {
  messages.length = 0;
  const thing = new Thing("test:index:Thing", name, {});
  await new Promise((resolve) => thing.urn.apply(resolve));
  // The SDK sends its messages in order.
  await pulumi.log.debug("the end");
  expect(messages.join("\n")).toContain("RegisterResource RPC finished");
  return messages.join("\n");
}

// If one of these fails with the oldest version, remove the patch.
describe("without sdk/diagnostics.ts", () => {
  test("the oldest version shows secrets in debug messages, the newest does not", async () => {
    expect((await debugMessagesOf("before")).includes("canary")).toBe(!IS_NEWEST);
  });

  test("the source maps of the SDK name files outside its directory", () => {
    const map: unknown = JSON.parse(readFileSync(join(SDK, "resource.js.map"), "utf8"));
    const { sources } = z.object({ sources: z.tuple([z.string()]) }).parse(map);
    expect(sources).toEqual(["../resource.ts"]);
    expect(existsSync(join(SDK, ...sources))).toBe(false);
  });
});

describe("with sdk/diagnostics.ts", () => {
  beforeAll(() => {
    jest.requireActual("../../../components/sdk/diagnostics");
  });

  test("no debug message shows a secret of the engine's answer", async () => {
    expect(await debugMessagesOf("after")).not.toContain("canary");
  });

  test("other debug messages reach the engine as they are", async () => {
    const message = "RegisterResource RPC finished: x; err: null, resp: urn,id,value,,,public";
    await pulumi.log.debug(message);
    expect(messages.at(-1)).toBe(message);
  });

  test("the previous hook still formats stack traces, with the SDK's real paths", () => {
    const { stack } = new Error("x");
    expect(stack).toBe(MAPPED.replace("@pulumi/", "@pulumi/pulumi/"));
    expect(stackTraces.at(-1)).toBeGreaterThan(1);
    // Without the correction this does not terminate.
    expect(inspect(new Error("x"), { colors: true })).toContain("resource.ts");
  });

  test("paths of other packages and of the program do not change", () => {
    const before: unknown = Reflect.get(Error, "prepareStackTrace");
    const paths = [
      "@pulumi/command/local.ts:1:2",
      "@pulumi/pulumi/output.ts:1:2",
      "/p/index.ts:1:2",
    ];
    Error.prepareStackTrace = () => paths.join(" ");
    jest.isolateModules(() => jest.requireActual("../../../components/sdk/diagnostics"));
    expect(new Error("x").stack).toBe(paths.join(" "));
    Reflect.set(Error, "prepareStackTrace", before);
  });
});

test("with sdk/promiseTraces.ts, a registration records one stack trace in all", async () => {
  Error.prepareStackTrace = (_, frames) => String(stackTraces.push(frames.length));
  const tracesOf = (name: string): number => {
    stackTraces.length = 0;
    new Thing("test:index:Thing", name, { a: 1, b: 2, c: 3 });
    return stackTraces.filter((length) => length > 0).length;
  };
  expect(tracesOf("traced")).toBeGreaterThan(3);
  jest.requireActual("../../../components/sdk/promiseTraces");
  // The position of the resource in the user's program.
  expect(tracesOf("plain")).toBe(1);
  expect(Number(new Error("of the user").stack)).toBe(stackTraces.length);
  expect(stackTraces.at(-1)).toBeGreaterThan(0);
  await pulumi.log.debug("the end");
});
