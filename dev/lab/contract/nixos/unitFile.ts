/** Reads a unit file of systemd. */

/** The values of each key, in their order. The sections of a service have no key in common. */
export type Settings = Record<string, string[]>;

const UNIT_LISTS = /^(After|Before|BindsTo|Conflicts|PartOf|Requires|Wants|WantedBy)$/;
const BOOLEANS: Readonly<Record<string, string>> = { true: "yes", false: "no" };

/** Lists of units are sorted and have each unit once. Booleans are `yes` and `no`. */
export function settingsOf(text: string): Settings {
  const settings: Settings = {};
  for (const [, key = "", value = ""] of text.matchAll(/^([A-Z][\w-]*)=(.*?) *$/gm)) {
    const before = settings[key] ?? [];
    settings[key] = UNIT_LISTS.test(key)
      ? [...new Set([...before, ...value.split(" ")])].sort()
      : [...before, BOOLEANS[value] ?? value];
  }
  return settings;
}

/** The directories of the PATH that a unit sets. */
export function pathOf(text: string): string[] {
  return /^Environment="?PATH=([^"\n]*)/m.exec(text)?.[1]?.split(":") ?? [];
}
