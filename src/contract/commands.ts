/**
 * Writes a command into a message, with marks at the places of its target. An output fills the
 * marks in (base/advice.ts) or removes them.
 *
 * A mark begins with a random key that never leaves this process, so no text of a user or a host
 * can contain one. It consists of Unicode's noncharacters, which `printable` and JSON leave alone.
 */
const NONCHARACTERS = { first: 0xfdd0, count: 32 };
const KEY_LENGTH = 8;

const noncharacter = (index: number): string =>
  String.fromCharCode(NONCHARACTERS.first + (index % NONCHARACTERS.count));

/** The key is global, because each bundle has its own copy of this module. */
function keyOfProcess(): string {
  const name = Symbol.for("pulumi-microvm.commandMark");
  const known: unknown = Reflect.get(globalThis, name);
  if (typeof known === "string") return known;
  const key = Array.from(crypto.getRandomValues(new Uint8Array(KEY_LENGTH)), (byte) =>
    noncharacter(NONCHARACTERS.count / 2 + (byte % (NONCHARACTERS.count / 2))),
  ).join("");
  Reflect.set(globalThis, name, key);
  return key;
}

const KEY = keyOfProcess();

/** The key has only the upper half of the noncharacters, so that marks cannot overlap. */
export const COMMAND_MARK = {
  start: KEY + noncharacter(0),
  end: KEY + noncharacter(1),
  program: KEY + noncharacter(2),
  passphrase: KEY + noncharacter(3),
  directory: KEY + noncharacter(4),
  stack: KEY + noncharacter(5),
  configStack: KEY + noncharacter(6),
  organization: KEY + noncharacter(7),
  pulumi: KEY + noncharacter(8),
} as const;

const { start, end, program, pulumi, passphrase, directory, stack, configStack } = COMMAND_MARK;

/** A command of our CLI for the stack of the run: `ownCommand("purge kw1")`. */
export const ownCommand = (words: string): string =>
  `${start}${program}pulumi-microvm${directory}${stack} ${words}${end}`;

/** The same for words that name their own stack or site file. */
export const ownProjectCommand = (words: string): string => ownCommand(words).replace(stack, "");

/**
 * A command of Pulumi for the stack of the run, or for `otherStack`:
 * `pulumiCommand("config rm", "helm")`.
 */
export function pulumiCommand(verb: string, words = "", otherStack?: string): string {
  const rest = words === "" ? "" : ` ${words}`;
  const ofRun = verb.startsWith("config ") ? configStack : stack;
  const options = otherStack === undefined ? ofRun + rest : `${rest} --stack ${otherStack}`;
  return `${start}${passphrase}${pulumi}pulumi${directory} ${verb}${options}${end}`;
}

/** A command of Pulumi that needs only the project: `pulumiProjectCommand("stack ls")`. */
export const pulumiProjectCommand = (words: string): string =>
  `${start}${pulumi}pulumi${directory} ${words}${end}`;

const ANY_MARK = new RegExp(`${KEY}.`, "g");
const CHARACTER = new RegExp(`(?:${KEY}.)*.(?:${end})?`, "gsu");

/** The text with its commands as they were written, without a target. */
export const withoutCommandMarks = (text: string): string => text.replace(ANY_MARK, "");

/** Splits a text to count or cut it. Each mark stays whole, with a character beside it. */
export const charactersWithMarks = (text: string): string[] => text.match(CHARACTER) ?? [];

/** A marked text for another process of ours, which has another key. */
export const exportMarkedText = (text: string): string[] => text.split(KEY);

export const importMarkedText = (parts: readonly string[]): string => parts.join(KEY);
