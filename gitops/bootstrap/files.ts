/** Reads the objects of `gitops.flux.bootstrap`, as `sops --decrypt` and `kubectl apply` would. */
import { statSync } from "node:fs";
import { join, relative } from "node:path";
import { InputError, messageOf } from "../../contract/errors";
import { shownPath } from "../../base/project";
import { kustomizationFile, manifestsIn, readLimited, textOf } from "../tree/artifact";
import type { Programs } from "../tree/commands";
import { parseGoYamlDocuments } from "../tree/goYaml";
import { isMap } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { NotFetched, isUnavailable } from "../tree/inputs";
import { keyOf, shown } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { decrypt, isEncrypted, mayWorkElsewhere, withPlaceholders } from "../tree/sops";

/** An object of the bootstrap, in plain text. */
export interface StatedObject extends TreeObject {
  object: JsonMap;
  /** It is a Secret, or was encrypted. */
  isSecret: boolean;
}

interface Reader {
  /** The root of the repository. */
  root: string;
  programs: Programs;
  /** sops tries it beside the user's own keys. */
  ageKey: string | undefined;
  /** As in `TreeSettings`. */
  guessed: Set<string> | undefined;
}

/** Reads and decrypts the objects in these absolute paths. No plain text is written to a file. */
export async function statedObjects(
  reader: Reader,
  paths: readonly string[],
): Promise<StatedObject[]> {
  const all = await Promise.all(
    paths.flatMap(sourcesOf).map((path) =>
      objectsIn(reader, path).catch((error: unknown) => {
        if (reader.guessed !== undefined && isUnavailable(error)) throw error;
        const what = `gitops.flux.bootstrap: ${shownPath(path)} cannot be read`;
        throw new InputError(`${what}: ${messageOf(error)}`);
      }),
    ),
  );
  return all.flat();
}

const isDirectory = (path: string): boolean => statSync(path).isDirectory();

/** A directory without a kustomization file stands for its manifests. */
function sourcesOf(path: string): string[] {
  if (!isDirectory(path) || kustomizationFile(path) !== undefined) return [path];
  return manifestsIn(path).map((below) => join(path, below));
}

async function objectsIn(reader: Reader, path: string): Promise<StatedObject[]> {
  const own = isDirectory(path) ? kustomizationFile(path) : undefined;
  const text =
    own === undefined ? textOf(readLimited(path)) : await reader.programs.kustomize(path);
  const origin = { file: relative(reader.root, own ?? path), kustomization: "" };
  const documents = parseGoYamlDocuments(text).filter((one) => one !== null && one !== "");
  return Promise.all(
    documents.map(async (document, index) => {
      const stated = isMap(document) ? document : {};
      const object = isEncrypted(stated) ? await decrypted(reader, stated) : stated;
      const key = keyOf(object);
      if ([key.apiVersion, key.kind, key.name].includes("")) {
        throw new Error(`document ${index + 1} is not a Kubernetes object; leave the file out`);
      }
      const isSecret = object !== stated || key.kind === "Secret";
      const read = () => Promise.resolve({ object, redacted: isSecret ? {} : object });
      return { ...key, origin, read, object, isSecret };
    }),
  );
}

async function decrypted({ programs, ageKey, guessed }: Reader, object: JsonMap): Promise<JsonMap> {
  try {
    return await decrypt({ run: programs.command, ageKey }, object);
  } catch (error) {
    if (guessed !== undefined && mayWorkElsewhere(error, ageKey)) {
      const name = shown(keyOf(object));
      if (name.includes("ENC[")) throw new NotFetched("sops cannot decrypt gitops.flux.bootstrap");
      guessed.add(name);
      return withPlaceholders(object);
    }
    const remedy = "give sops a key for it, or run pulumi config set --secret ageKey";
    throw new Error(`${messageOf(error)}; ${remedy}`, { cause: error });
  }
}
