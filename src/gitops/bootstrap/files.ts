/** Reads the objects of `gitops.flux.bootstrap`, as `sops --decrypt` and `kubectl apply` would. */
import { statSync } from "node:fs";
import { join, relative } from "node:path";
import { pulumiCommand } from "../../contract/commands";
import { InputError, errorText } from "../../contract/errors";
import { shownPath } from "../../base/project";
import { decodeUtfText } from "../../base/utfText";
import { findKustomization, listManifestPaths, readLimited } from "../tree/artifact";
import type { TreePrograms } from "../tree/commands";
import { parseGoYamlDocuments } from "../tree/goYaml";
import { isJsonMap } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { OfflineError, isOfflineOrNoTool } from "../tree/inputs";
import { kubeKey, objectLabel } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { decrypt, isSopsEncrypted, mayWorkElsewhere, withSecretPlaceholders } from "../tree/sops";

/** An object of the bootstrap, in plain text. */
export interface BootstrapObject extends TreeObject {
  object: JsonMap;
  /** It is a Secret, or was encrypted. */
  isSecret: boolean;
}

interface Reader {
  /** The root of the repository. */
  root: string;
  programs: TreePrograms;
  /** sops tries it beside the user's own keys. */
  ageKey: string | undefined;
  /** As in `FluxTreeOptions`. */
  guessed: Set<string> | undefined;
}

/** Reads and decrypts the objects in these absolute paths. No plain text is written to a file. */
export async function readBootstrapObjects(
  reader: Reader,
  paths: readonly string[],
): Promise<BootstrapObject[]> {
  const all = await Promise.all(
    paths.flatMap(sourcesOf).map((path) =>
      objectsIn(reader, path).catch((error: unknown) => {
        if (reader.guessed !== undefined && isOfflineOrNoTool(error)) throw error;
        const what = `gitops.flux.bootstrap: ${shownPath(path)} cannot be read`;
        throw new InputError(`${what}: ${errorText(error)}`);
      }),
    ),
  );
  return all.flat();
}

const isDirectory = (path: string): boolean => statSync(path).isDirectory();

/** A directory without a kustomization file stands for its manifests. */
function sourcesOf(path: string): string[] {
  if (!isDirectory(path) || findKustomization(path) !== undefined) return [path];
  return listManifestPaths(path).map((below) => join(path, below));
}

async function objectsIn(reader: Reader, path: string): Promise<BootstrapObject[]> {
  const own = isDirectory(path) ? findKustomization(path) : undefined;
  const text =
    own === undefined ? decodeUtfText(readLimited(path)) : await reader.programs.kustomize(path);
  const origin = { file: relative(reader.root, own ?? path), kustomization: "" };
  const documents = parseGoYamlDocuments(text).filter((one) => one !== null && one !== "");
  return Promise.all(
    documents.map(async (document, index) => {
      const stated = isJsonMap(document) ? document : {};
      const object = isSopsEncrypted(stated) ? await decrypted(reader, stated) : stated;
      const key = kubeKey(object);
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
      const name = objectLabel(kubeKey(object));
      if (name.includes("ENC["))
        throw new OfflineError("sops cannot decrypt gitops.flux.bootstrap");
      guessed.add(name);
      return withSecretPlaceholders(object);
    }
    const remedy =
      "give sops a key for it, " + `or run ${pulumiCommand("config set", "--secret ageKey")}`;
    throw new Error(`${errorText(error)}; ${remedy}`, { cause: error });
  }
}
