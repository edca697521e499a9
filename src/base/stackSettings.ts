/** Finds and reads Pulumi.STACK.yaml without a run of Pulumi, for the program and the CLI. */
import { extname, resolve } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { unlessThrown } from "../contract/errors";
import { isJsonMap } from "../contract/json";
import { tryReadFile } from "./files";
import { findProjectFile } from "./project";

const projectKeys = z.object({ stackConfigDir: z.string().optional() }).catch({});
const settingsKeys = z
  .object({
    secretsprovider: z.string().optional(),
    encryptionsalt: z.string().optional(),
    config: z.record(z.string(), z.unknown()).nullish(),
  })
  .catch({});

const parseYaml = (text = ""): unknown => unlessThrown((): unknown => parse(text));

export interface StackSettings {
  /** Where Pulumi looks for it. */
  file: string;
  exists: boolean;
  hasPassphrase: boolean;
  /** As `--secrets-provider` takes it. */
  secretsProvider: string;
  /** Without the name of the project. */
  keys: string[];
  secretKeys: string[];
}

/** `stack` may have its organization and project before it. A missing file has nothing. */
export function readStackSettings(of: { directory: string; stack: string }): StackSettings {
  const projectFile = findProjectFile(of.directory) ?? resolve(of.directory, "Pulumi.yaml");
  const { stackConfigDir = "." } = projectKeys.parse(parseYaml(tryReadFile(projectFile)));
  const name = `Pulumi.${of.stack.replace(/.*\//, "")}${extname(projectFile)}`;
  const file = resolve(of.directory, stackConfigDir, name);
  const text = tryReadFile(file);
  const { secretsprovider, encryptionsalt, config } = settingsKeys.parse(parseYaml(text));
  const hasPassphrase = encryptionsalt !== undefined;
  const entries = Object.entries(config ?? {});
  const nameOf = ([key]: [string, unknown]): string => key.slice(key.indexOf(":") + 1);
  return {
    file,
    exists: text !== undefined,
    hasPassphrase,
    secretsProvider: secretsprovider ?? (hasPassphrase ? "passphrase" : "default"),
    keys: entries.map(nameOf),
    secretKeys: entries.filter(([, value]) => isJsonMap(value) && "secure" in value).map(nameOf),
  };
}
