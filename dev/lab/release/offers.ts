/** What a checkout offers to its users, in the form of a recording. */
import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, relative } from "node:path";
import { createInterface } from "node:readline";
import { credentials } from "@grpc/grpc-js";
import { ResourceProviderClient } from "@pulumi/pulumi/proto/provider_grpc_pb";
import { GetSchemaRequest } from "@pulumi/pulumi/proto/provider_pb";
import type { Command } from "commander";
import { z } from "zod";
import { run } from "../../support/command";
import { releaseSource } from "../paths";

/** The name of an offer -> what users rely on. */
export const offers = z.record(z.string(), z.string());
export type Offers = z.infer<typeof offers>;

/** A compiled module of the checkout. */
const load = (checkout: string, module: string): unknown =>
  createRequire(join(checkout, "package.json"))(`./bin/${module}.js`);

const callable = <T>(): z.ZodType<T> => z.custom<T>((value) => typeof value === "function");

/** The paths that users can import, the programs, and the names of the exported values. */
export function packageOffers(checkout: string): Offers {
  const map = z.record(z.string(), z.unknown());
  const { exports, bin } = z
    .object({ exports: map, bin: map })
    .parse(JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")));
  const values = Object.entries(z.looseObject({}).parse(load(checkout, "library")));
  return Object.fromEntries([
    ...Object.keys(exports).map((path): [string, string] => [`import ${path}`, "path"]),
    ...Object.keys(bin).map((name): [string, string] => [`program ${name}`, "program"]),
    ...values.map(([name, value]): [string, string] => [`export ${name}`, typeof value]),
  ]);
}

/** Path below bin/ -> text, of library.d.ts and all that it imports. Without comments. */
export function declarations(checkout: string): Record<string, string> {
  const found = new Map<string, string>();
  const add = (module: string): void => {
    const candidates = [`${module}.d.ts`, join(module, "index.d.ts")];
    const file = candidates.find((one) => existsSync(one)) ?? `${module}.d.ts`;
    const path = relative(join(checkout, "bin"), file);
    if (found.has(path)) return;
    const text = readFileSync(file, "utf8").replace(/^ *\/\*\*[^]*?\*\/\n/gm, "");
    found.set(path, text);
    for (const [, imported = ""] of text.matchAll(/(?:from |import ?\(?)"(\.[^"]*)"/g)) {
      add(join(dirname(file), imported.replace(/\.js$/, "")));
    }
  };
  add(join(checkout, "bin", "library"));
  return Object.fromEntries(found);
}

/** Commands, their arguments and flags, and the exit codes. */
export function commandOffers(checkout: string): Offers {
  const { makeProgram } = z
    .object({ makeProgram: callable<(terminal: object, version: string) => Command>() })
    .parse(load(checkout, "src/cli/program"));
  const { EXIT } = z
    .object({ EXIT: z.record(z.string(), z.number()) })
    .parse(load(checkout, "src/commands/terminal/errors"));
  const codes = Object.entries(EXIT).map(([name, code]) => [`exit ${name}`, `${code}`] as const);
  return Object.fromEntries([...offersOf(makeProgram({}, "0"), "pulumi-microvm"), ...codes]);
}

/** `name`: the words that call the command. Each alias is an offer of its own. */
function offersOf(command: Command, name: string): (readonly [string, string])[] {
  const needs = [
    ...command.registeredArguments.filter(({ required }) => required).map(() => "ARGUMENT"),
    ...command.options.filter(({ mandatory }) => mandatory).map(({ long }) => long),
  ];
  const positions = command.registeredArguments.map(
    ({ variadic }, index) => [`${name} $${index + 1}`, variadic ? "values" : "value"] as const,
  );
  const flags = command.options.flatMap(({ long, short, required, optional }) => {
    const takes = required ? "value" : optional ? "optional value" : "no value";
    return [long, short].flatMap((flag) => (flag ? [[`${name} ${flag}`, takes] as const] : []));
  });
  return [
    [name, `requires ${needs.join(" ") || "nothing"}`],
    ...positions,
    ...flags,
    ...command.commands.flatMap((one) =>
      [one.name(), ...one.aliases()].flatMap((word) => offersOf(one, `${name} ${word}`)),
    ),
  ];
}

/** The answer of the checkout's provider to GetSchema. */
export async function providerSchema(checkout: string): Promise<string> {
  const program = join(checkout, "provider", "pulumi-resource-microvm");
  const plugin = spawn(program, { stdio: ["ignore", "pipe", "inherit"] });
  try {
    for await (const port of createInterface(plugin.stdout)) {
      const client = new ResourceProviderClient(`127.0.0.1:${port}`, credentials.createInsecure());
      return await new Promise<string>((resolve, reject) => {
        client.getSchema(new GetSchemaRequest(), (error, response) => {
          if (error === null) resolve(response.getSchema());
          else reject(error);
        });
      }).finally(() => client.close());
    }
    throw new Error(`${program} ended without printing its port`);
  } finally {
    plugin.kill();
  }
}

/** A schema without its texts for people. A property of that name is an object, and stays. */
export function undescribed(json: string): unknown {
  return JSON.parse(json, (key, value: unknown) =>
    key === "description" && typeof value === "string" ? undefined : value,
  );
}

/** See offers.nix. */
export async function nixOffers(checkout: string): Promise<Offers> {
  const expression = `{ checkout }: import ${join(releaseSource, "offers.nix")} checkout`;
  const evaluate = ["nix-instantiate", "--store", "dummy://", "--eval", "--strict", "--json"];
  const json = await run([...evaluate, "--expr", expression, "--argstr", "checkout", checkout]);
  return offers.parse(JSON.parse(json));
}
