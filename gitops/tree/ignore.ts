/**
 * What source-controller leaves out of an artifact: fluxcd/pkg sourceignore. The patterns look like
 * Git's, but each file is matched by itself. So `!` includes a file again below an excluded
 * directory, and a pattern that matches a directory matches all files below it. Pure.
 */
import { compiled } from "./envsubst/glob";

export const IGNORE_FILE = ".sourceignore";

/** ExcludeVCS */
const ALWAYS = [".git/", ".gitignore", ".gitmodules", ".gitattributes"];
/** ExcludeExt, ExcludeCI, ExcludeExtra */
const DEFAULTS = [
  ...["*.jpg", "*.jpeg", "*.gif", "*.png", "*.wmv", "*.flv", "*.tar.gz", "*.zip"],
  ...[".github/", ".circleci/", ".travis.yml", ".gitlab-ci.yml", "appveyor.yml", ".drone.yml"],
  ...["cloudbuild.yaml", "codeship-services.yml", "codeship-steps.yml"],
  ...["**/.goreleaser.yml", "**/.sops.yaml", "**/.flux.yaml"],
];

export interface Pattern {
  /** For messages. */
  source: string;
  /** The directory to which it applies: empty, or with a slash at its end. */
  below: string;
  includes: boolean;
  matches: (names: readonly string[]) => boolean;
}

/** ReadPatterns. `source`: the name of the text. */
export function patternsIn(text: string, source: string, below = ""): Pattern[] {
  return text.split(/\r?\n|\r$/).flatMap((line, index) => {
    const isPattern = !line.startsWith("#") && line.trim() !== "";
    return isPattern ? [patternOf(line, `${source}:${index + 1}`, below)] : [];
  });
}

/**
 * Finds the pattern that excludes a file. Later patterns win, and any pattern disables the defaults
 * (fluxcd/pkg artifact, SourceIgnoreFilter).
 */
export function excluder(own: readonly Pattern[]): (file: string) => Pattern | undefined {
  const given = [...ALWAYS, ...(own.length === 0 ? DEFAULTS : [])];
  const all = [...given.map((line) => patternOf(line, `Flux's default ${line}`, "")), ...own];
  return (file) => {
    const last = all.findLast(
      ({ below, matches }) =>
        file.startsWith(below) && matches(file.slice(below.length).split("/")),
    );
    return last?.includes === false ? last : undefined;
  };
}

function patternOf(line: string, source: string, below: string): Pattern {
  const includes = line.startsWith("!");
  const stated = includes ? line.slice(1) : line;
  const trimmed = stated.endsWith("\\ ") ? stated : stated.replace(/ +$/, "");
  const isDirectory = trimmed.endsWith("/");
  const parts = (isDirectory ? trimmed.slice(0, -1) : trimmed).split("/").map(partOf);
  const [only] = parts;
  const matches = (names: readonly string[]): boolean =>
    parts.length === 1
      ? (isDirectory ? names.slice(0, -1) : names).some((name) => only?.test(name))
      : matchesPath(parts, names, isDirectory);
  return { source, below, includes, matches };
}

interface Part {
  text: string;
  test: (name: string) => boolean;
}

function partOf(text: string): Part {
  const expression = compiled(text);
  return { text, test: (name) => expression?.test(name) === true };
}

/** globMatch. After `**`, it takes the first name that matches, and never tries a later one. */
function matchesPath(parts: readonly Part[], names: readonly string[], isDirectory: boolean) {
  let [next, isMatched, canSkip] = [0, false, false];
  for (const { text, test } of parts) {
    if (text === "" || text === "**") {
      canSkip = text === "**";
      continue;
    }
    if (text.includes("**")) return false;
    const found = names.findIndex((name, index) => index >= next && test(name));
    if (found === -1 || (found > next && !canSkip)) return false;
    [next, isMatched, canSkip] = [found + 1, true, false];
  }
  return isMatched && !(isDirectory && next === names.length);
}
