/**
 * Follows the first packet of a TCP connection over IPv4 through a firewall. Only its interfaces
 * are known. A rule that depends on more may or may not apply, and both cases are followed. Pure.
 */
import { ipOfCidr, cidrHas, isCidr, isIp, cidrBits } from "../../../../contract/ip";

export interface Packet {
  /** Interfaces. A name that ends with `*` stands for several. */
  from: string;
  to: string;
  /** The host has no route to the sender through `from`. */
  failsReversePath: boolean;
  /** Networks in which it has neither address, such as those of containers. Default: none. */
  elsewhere?: readonly string[];
}

/** Undefined: it cannot be told. */
export type MaybeBoolean = boolean | undefined;
export type PacketTest = (packet: Packet) => MaybeBoolean;

type Outcome = "accept" | "drop" | "return";
/** An action that is not understood counts as `accept`. */
export type RuleAction = Outcome | "next" | { chain: string; returns: boolean };

export interface FirewallRule {
  conditions: PacketTest[];
  action: RuleAction;
}

export interface Chain {
  program: "iptables" | "nft";
  /** For nft, with its family: `inet filter`. */
  table: string;
  name: string;
  /** In lower case. Undefined if only other chains call it. */
  hook: string | undefined;
  dropsByDefault: boolean;
  rules: FirewallRule[];
}

export const UNKNOWN_MATCH: PacketTest = () => undefined;

export const not =
  (condition: PacketTest): PacketTest =>
  (packet) => {
    const answer = condition(packet);
    return answer === undefined ? undefined : !answer;
  };

export function anyMaybeTrue(answers: readonly MaybeBoolean[]): MaybeBoolean {
  if (answers.includes(true)) return true;
  return answers.includes(undefined) ? undefined : false;
}

export const ruleCondition = ({ conditions }: FirewallRule): PacketTest =>
  not((packet) => anyMaybeTrue(conditions.map((one) => not(one)(packet))));

export const hasReversePath: PacketTest = (packet) => (packet.failsReversePath ? false : undefined);

/** Whether the packet's sender or receiver is in the range. Only a mismatch can be known. */
export function hasAddressIn({ elsewhere = [] }: Packet, range: string): MaybeBoolean {
  if (!isIp(range) && !isCidr(range)) return undefined;
  const covers = (one: string): boolean =>
    cidrBits(one) <= cidrBits(range) && cidrHas(one, ipOfCidr(range));
  return elsewhere.some(covers) ? false : undefined;
}

export function isNamed(name: string, pattern: string): MaybeBoolean {
  const covers = (glob: string, text: string): boolean =>
    glob.endsWith("*") ? text.startsWith(glob.slice(0, -1)) : text === glob;
  if (covers(pattern, name)) return true;
  return covers(name, pattern) ? undefined : false;
}

/** Whether the packet is certain to be dropped: every possible path from `start` drops it. */
export function chainDropsPacket(chains: readonly Chain[], start: Chain, packet: Packet): boolean {
  const ofTable = new Map(
    chains.filter(({ table }) => table === start.table).map((one) => [one.name, one.rules]),
  );
  const known = new Map<string, Outcome[]>();

  const outcomesOfAction = (action: RuleAction): (Outcome | "next")[] =>
    typeof action === "string"
      ? [action]
      : outcomesOf(action.chain).map((one) => (one === "return" && action.returns ? "next" : one));

  const follow = (rules: readonly FirewallRule[]): Outcome[] => {
    const found = new Set<Outcome>();
    for (const rule of rules) {
      const answer = ruleCondition(rule)(packet);
      if (answer === false) continue;
      const outcomes = outcomesOfAction(rule.action);
      for (const one of outcomes) if (one !== "next") found.add(one);
      if (answer === true && !outcomes.includes("next")) return [...found];
    }
    return [...found.add("return")];
  };

  const outcomesOf = (name: string): Outcome[] => {
    const rules = ofTable.get(name);
    // Each chain is followed once.
    ofTable.delete(name);
    if (rules !== undefined) known.set(name, follow(rules));
    return known.get(name) ?? ["accept"];
  };

  return outcomesOf(start.name).every(
    (one) => one === "drop" || (one === "return" && start.dropsByDefault),
  );
}
