/** Reads the output of iptables-save, which has no JSON. Pure. */
import { UNKNOWN_MATCH, ruleCondition, hasAddressIn, hasReversePath, isNamed, not } from "./chains";
import type { RuleAction, Chain, PacketTest, FirewallRule } from "./chains";

const TARGETS = new Map<string, RuleAction>([
  ["ACCEPT", "accept"],
  ["DROP", "drop"],
  ["REJECT", "drop"],
  ["RETURN", "return"],
  ...["LOG", "NFLOG", "MARK", "CONNMARK", "TCPMSS"].map((one): [string, RuleAction] => [
    one,
    "next",
  ]),
]);

/** Mark -> the rules that set it. Tailscale accepts what it has marked. */
type Markers = Map<string, FirewallRule[]>;

/** Parses the chains of all tables. A table without its last line was cut off, and is left out. */
export function parseIptables(lines: readonly string[]): Chain[] {
  const complete: Chain[] = [];
  const chains = new Map<string, Chain>();
  const markers: Markers = new Map();
  let table = "";
  for (const line of lines) {
    const [first = "", second = "", ...words] = line.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? [];
    if (first.startsWith("*")) {
      table = first.slice(1);
      chains.clear();
    } else if (first.startsWith(":")) {
      const name = first.slice(1);
      const hook = second === "-" ? undefined : name.toLowerCase();
      const dropsByDefault = second === "DROP";
      chains.set(name, { program: "iptables", table, name, hook, dropsByDefault, rules: [] });
    } else if (first === "-A") chains.get(second)?.rules.push(ruleOf(words, markers));
    else if (first === "COMMIT") complete.push(...chains.values());
  }
  return complete;
}

function ruleOf(words: readonly string[], markers: Markers): FirewallRule {
  const end = words.findIndex((word) => word === "-j" || word === "-g");
  if (end < 0) return { conditions: [], action: "next" };
  const [verb, chain = "", , mark = ""] = words.slice(end);
  const conditions = words.slice(0, end).flatMap((word, index) => {
    if (!word.startsWith("-")) return [];
    const value = words[index + 1] ?? "";
    const condition =
      word === "--mark" && chain !== "MARK"
        ? hasMark(value, markers)
        : conditionOf(word, value, words);
    return words[index - 1] === "!" ? not(condition) : condition;
  });
  const rule = { conditions, action: TARGETS.get(chain) ?? { chain, returns: verb === "-j" } };
  if (chain === "MARK") markers.set(mark, [...(markers.get(mark) ?? []), rule]);
  return rule;
}

const hasMark =
  (mark: string, markers: Markers): PacketTest =>
  (packet) =>
    markers.get(mark)?.every((rule) => ruleCondition(rule)(packet) === false) ? false : undefined;

function conditionOf(option: string, value: string, words: readonly string[]): PacketTest {
  switch (option) {
    case "-i":
    case "-o":
      return ({ from, to }) => isNamed(option === "-i" ? from : to, value.replace(/\+$/, "*"));
    case "-s":
    case "-d":
      return (packet) => hasAddressIn(packet, value);
    case "-p":
      return () => ["tcp", "6"].includes(value);
    case "--state":
    case "--ctstate":
      return value.includes("UNTRACKED") ? UNKNOWN_MATCH : () => value.split(",").includes("NEW");
    case "-m":
      if (value === "rpfilter" && !words.includes("--loose")) {
        return words.includes("--invert") ? not(hasReversePath) : hasReversePath;
      }
      return ["comment", "conntrack", "state"].includes(value) ? () => true : UNKNOWN_MATCH;
    case "--comment":
    case "--invert":
    case "--validmark":
      return () => true;
    default:
      return UNKNOWN_MATCH;
  }
}
