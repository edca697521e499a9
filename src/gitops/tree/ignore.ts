/**
 * What source-controller leaves out of an artifact: fluxcd/pkg sourceignore. The patterns look like
 * Git's, but each file is matched by itself. So `!` includes a file again below an excluded
 * directory, and a pattern that matches a directory matches all files below it. Pure.
 */
import { globMatcher } from "./glob";

export const SOURCE_IGNORE_FILE = ".sourceignore";

const ALWAYS = [".git/", ".gitignore", ".gitmodules", ".gitattributes"];
const DEFAULTS = [
  "*.jpg",
  "*.jpeg",
  "*.gif",
  "*.png",
  "*.wmv",
  "*.flv",
  "*.tar.gz",
  "*.zip",
  ".github/",
  ".circleci/",
  ".travis.yml",
  ".gitlab-ci.yml",
  "appveyor.yml",
  ".drone.yml",
  "cloudbuild.yaml",
  "codeship-services.yml",
  "codeship-steps.yml",
  "**/.goreleaser.yml",
  "**/.sops.yaml",
  "**/.flux.yaml",
];

interface Pattern {
  /** For messages. */
  source: string;
  /** The directory to which it applies: empty, or with a slash at its end. */
  below: string;
  includes: boolean;
  matches: (names: readonly string[]) => boolean;
}

/** Parses the lines of a .sourceignore. `source`: the name of the text, for messages. */
export function parseIgnorePatterns(text: string, source: string, below = ""): Pattern[] {
  return text.split(/\r?\n|\r$/).flatMap((line, index) => {
    const isPattern = !line.startsWith("#") && line.trim() !== "";
    return isPattern ? [patternOf(line, `${source}:${index + 1}`, below)] : [];
  });
}

/**
 * Finds the pattern that excludes a file. Later patterns win, and any pattern disables the defaults
 * (fluxcd/pkg artifact, SourceIgnoreFilter).
 */
export function ignoreMatcher(own: readonly Pattern[]): (file: string) => Pattern | undefined {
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
  const text = line.replace(/^!|(?<! ) +$(?<!\\ )/g, "");
  const steps = stepsOf(text.replace(/\/$/, ""));
  const matches = (names: readonly string[]): boolean => {
    // A slash at the end selects directories, and the last name is that of the file.
    const open = text.endsWith("/") ? names.slice(0, -1) : [...names];
    const passes = ({ fits, isAtAnyDepth }: Step): boolean => {
      const passed = open.splice(0, open.findIndex(fits) + 1);
      return isAtAnyDepth ? passed.length > 0 : passed.length === 1;
    };
    return steps.length > 0 && steps.every(passes);
  };
  return { source, below, includes: line.startsWith("!"), matches };
}

/** Takes the first name of a path that fits. Unlike in Git, a later one is never tried. */
interface Step {
  fits: (name: string) => boolean;
  isAtAnyDepth: boolean;
}

/** None if the pattern matches nothing: in a path, `**` must be a whole name. */
function stepsOf(pattern: string): Step[] {
  if (!pattern.includes("/")) return [{ fits: globMatcher(pattern), isAtAnyDepth: true }];
  if (/[^/]\*\*|\*\*[^/]/.test(pattern)) return [];
  return Array.from(
    pattern.matchAll(/(?<=^|\/)(\*\*\/)?(?!\*\*)([^/]+)/g),
    ([, stars, name = ""]) => ({
      fits: globMatcher(name),
      isAtAnyDepth: stars !== undefined,
    }),
  );
}
