/** Reads the output of `nft --json list ruleset`: libnftables-json(5). Pure. */
import { z } from "zod";
import { isJsonMap, parseJson } from "../../../../contract/json";
import { UNKNOWN_MATCH, hasAddressIn, hasReversePath, isNamed, not, anyMaybeTrue } from "./chains";
import type { RuleAction, MaybeBoolean, Chain, PacketTest, Packet, FirewallRule } from "./chains";

const text = z.string();
const prefix = z.object({ addr: text, len: z.number() });
const inTable = z.object({ family: text, table: text });
const ruleset = z.object({
  nftables: z.array(
    z.object({
      table: z.object({ family: text, name: text, flags: z.unknown().optional() }).optional(),
      chain: inTable
        .extend({ name: text, hook: text.optional(), policy: text.optional() })
        .optional(),
      rule: inTable.extend({ chain: text, expr: z.array(z.unknown()) }).optional(),
    }),
  ),
});

const at = (value: unknown, ...path: string[]): unknown =>
  path.reduce((outer, key) => (isJsonMap(outer) ? outer[key] : undefined), value);
const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [value]);

const objectsOf = (json: string) => ruleset.safeParse(parseJson(json)).data?.nftables ?? [];

/** Parses the chains that see IPv4. Output that was cut off has none. */
export function parseNftables(json: string): Chain[] {
  const active = new Set<string>();
  const chains = new Map<string, Chain>();
  for (const { table, chain, rule } of objectsOf(json)) {
    if (table && /^(ip|inet)$/.test(table.family) && !listOf(table.flags).includes("dormant")) {
      active.add(`${table.family} ${table.name}`);
    }
    if (chain) {
      const { family, name, hook, policy } = chain;
      chains.set(`${family} ${chain.table} ${name}`, {
        program: "nft",
        table: `${family} ${chain.table}`,
        name,
        hook,
        dropsByDefault: policy === "drop",
        rules: [],
      });
    }
    if (rule) {
      chains.get(`${rule.family} ${rule.table} ${rule.chain}`)?.rules.push(...rulesOf(rule.expr));
    }
  }
  return [...chains.values()].filter(({ table }) => active.has(table));
}

/** A verdict map becomes one rule for each of its entries. */
function rulesOf(statements: readonly unknown[]): FirewallRule[] {
  const conditions = statements.slice(0, -1).map(conditionOf);
  const last = statements.at(-1);
  const entries = at(last, "vmap", "data", "set");
  if (entries === undefined) return [{ conditions, action: actionOf(last) }];
  return listOf(entries)
    .map(listOf)
    .map(([value, verdict]) => ({
      conditions: [...conditions, comparison(at(last, "vmap", "key"), "==", value)],
      action: actionOf(verdict),
    }));
}

const isOneOf = (statement: unknown, ...kinds: string[]): boolean =>
  kinds.some((kind) => at(statement, kind) !== undefined);
const goesOn = (statement: unknown): boolean =>
  isOneOf(statement, "counter", "log", "mangle", "continue");

function actionOf(statement: unknown): RuleAction {
  const chain = at(statement, "jump", "target") ?? at(statement, "goto", "target");
  if (typeof chain === "string") return { chain, returns: isOneOf(statement, "jump") };
  if (isOneOf(statement, "drop", "reject")) return "drop";
  if (isOneOf(statement, "return")) return "return";
  return goesOn(statement) ? "next" : "accept";
}

function conditionOf(statement: unknown): PacketTest {
  if (goesOn(statement)) return () => true;
  const match = at(statement, "match");
  return comparison(at(match, "left"), at(match, "op"), at(match, "right"));
}

function comparison(left: unknown, operator: unknown, right: unknown): PacketTest {
  const protocols = listOf(at(left, "concat") ?? left).map((one) => at(one, "payload", "protocol"));
  if (["udp", "icmp", "icmpv6", "ip6"].some((one) => protocols.includes(one))) return () => false;
  const values = listOf(at(right, "set") ?? right);
  const isAmong: PacketTest = (packet) =>
    anyMaybeTrue(values.map((one) => equals(left, one, packet)));
  if (operator === "!=") return not(isAmong);
  return operator === "==" || operator === "in" ? isAmong : UNKNOWN_MATCH;
}

function equals(left: unknown, value: unknown, packet: Packet): MaybeBoolean {
  const flags = listOf(at(left, "fib", "flags"));
  if (flags.includes("saddr") && flags.includes("iif") && typeof value === "boolean") {
    return (value ? hasReversePath : not(hasReversePath))(packet);
  }
  if (["saddr", "daddr"].some((one) => one === at(left, "payload", "field"))) {
    const range = prefix.safeParse(at(value, "prefix")).data;
    return hasAddressIn(packet, range ? `${range.addr}/${range.len}` : String(value));
  }
  // The probe does not list the elements of named sets.
  if (typeof value !== "string" || value.startsWith("@")) return undefined;
  switch (at(left, "meta", "key") ?? at(left, "ct", "key") ?? at(left, "payload", "field")) {
    case "iif":
    case "iifname":
      return isNamed(packet.from, value);
    case "oif":
    case "oifname":
      return isNamed(packet.to, value);
    case "nfproto":
      return value === "ipv4";
    case "l4proto":
    case "protocol":
      return value === "tcp" || value === "ip";
    case "state":
      return value === "untracked" ? undefined : value === "new";
    case "status":
      return value === "dnat" ? false : undefined;
    default:
      return undefined;
  }
}
