/** The values of `cluster.mirrors`. They become file names and TOML strings on the workers. */
import { z } from "zod";
import { patternString, validatedString } from "../parse/scalars";
import { spelled } from "../parse/spelling";

const registry = patternString(
  /^[a-z0-9][a-z0-9-]*((\.[a-z0-9-]+)+(:[0-9]{1,5})?|:[0-9]{1,5})$/,
  "is not the name of a registry",
  "write it as in the name of an image, before the first slash: docker.io, git.example.org:5000",
  {
    test: (value) => !/^((index|registry-1)\.docker\.io|hub\.docker\.com)$/.test(value),
    what: "is not the name that images of Docker Hub have",
    remedy: "write docker.io",
  },
);

const MIRROR_URL = /^https?:\/\/([\w.-]+|\[[0-9a-fA-F:]+\])(:\d+)?(\/[\w.~-]+)*\/?$/;

const mirror = spelled(
  validatedString(
    {
      test: (value) => !value.includes("@"),
      what: "has a login, which would be readable in the Nix store",
      remedy: "use a mirror that needs none",
    },
    {
      test: (value) => MIRROR_URL.test(value) && URL.canParse(value),
      what: "is not the URL of a mirror",
      remedy: "write it with its scheme: http://192.0.2.11:5001, https://mirror.example.org",
    },
  ),
  { separator: /[,\n]/ },
);

export const mirrorsSchema = z.record(registry, z.array(mirror));
type Mirrors = z.infer<typeof mirrorsSchema>;

/** Drops repeated mirrors, which TOML refuses, and empty lists. Undefined if nothing is left. */
export function normalizeMirrors(stated: Mirrors): Mirrors | undefined {
  const entries = Object.entries(stated)
    .filter(([, urls]) => urls.length > 0)
    .map(([name, urls]): [string, string[]] => [
      name,
      [...new Set(urls.map((url) => url.replace(/\/$/, "")))],
    ]);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}
