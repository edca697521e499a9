/**
 * The range of `cluster.loadBalancer`, in the forms that people and other programs write:
 * `192.0.2.200-192.0.2.209`, `192.0.2.200 - 209`, `192.0.2.200/29`, `192.0.2.200`, a block of
 * Cilium's pool, or several of these. Pure.
 */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { ipOfCidr, intToIpv4, isCidr, isIPv4, isIp } from "../../contract/ip";
import { ipNetwork, ipv4ToInt, cidrBits } from "../../contract/ip";
import { validateIPv4 } from "../parse/addresses";
import { spelled, dropCommentLines } from "../parse/spelling";

/** The size limit of a range. Each address is a block, a part of each tenancy, and a LAN probe. */
export const MAX_SERVICE_IPS = 256;

const EXAMPLE = "write the first and the last address: 192.0.2.200-192.0.2.209";
const EMPTY: FaultAndRemedy = { what: "is empty", remedy: `${EXAMPLE}, or remove loadBalancer` };

/** Addresses as numbers. Both ends belong to it. */
interface Span {
  first: number;
  last: number;
}

const sizeOf = ({ first, last }: Span): number => last - first + 1;
const textOf = ({ first, last }: Span): string => `${intToIpv4(first)}-${intToIpv4(last)}`;

/** The parts of one line, each with a plain dash and without blanks. */
function partsOf(line: string): string[] {
  const plain = line.replace(/\s+/g, " ").replace(/ ?(?:[\p{Pd}\u2212]|\.\.| to ) ?/gu, "-");
  return plain.match(/[^ ,;]+/g) ?? [];
}

/** `index`: the line of the text, which is the item of a list. */
function itemsOf(text: string): { part: string; index: number }[] {
  return text.split("\n").flatMap((line, index) =>
    dropCommentLines([line])
      .flatMap(partsOf)
      .map((part) => ({ part, index })),
  );
}

function spanOf(part: string): Span | FaultAndRemedy {
  const [start = ""] = part.split(/[-/]/);
  if (isIp(start) && !isIPv4(start)) {
    return { what: "is IPv6, but Services get only IPv4 addresses", remedy: EXAMPLE };
  }
  const [, from, to = from, prefix] = /^([\d.]+)(?:-([\d.]+)|\/(\d+))?$/.exec(part) ?? [];
  if (from === undefined || to === undefined) {
    return { what: "is not a range of IPv4 addresses", remedy: EXAMPLE };
  }
  // The short form has only the last number of its end.
  const end = to.includes(".") ? to : from.slice(0, from.lastIndexOf(".") + 1) + to;
  for (const address of [from, end]) {
    const fault = validateIPv4(address);
    if (fault !== undefined) return { ...fault, what: `has ${address}, which ${fault.what}` };
  }
  if (prefix !== undefined) return spanOfNetwork(part);
  const span = { first: ipv4ToInt(from), last: ipv4ToInt(end) };
  if (span.first <= span.last) return span;
  return { what: "ends before it starts", remedy: `write the lower address first: ${end}-${from}` };
}

/** Cilium reads `192.0.2.200/28` as .192 to .207, but many people mean a range from .200. */
function spanOfNetwork(cidr: string): Span | FaultAndRemedy {
  if (!isCidr(cidr)) return { what: "has no valid prefix length", remedy: EXAMPLE };
  const size = 2 ** (32 - cidrBits(cidr));
  const from = (address: string): Span => {
    const first = ipv4ToInt(address);
    return { first, last: first + size - 1 };
  };
  const address = ipOfCidr(cidr);
  const base = ipOfCidr(ipNetwork(cidr));
  if (base === address) return from(base);
  const what = "does not start at the first address of its network";
  // Such a prefix is rather that of the LAN.
  if (size >= MAX_SERVICE_IPS)
    return { what, remedy: `write ${address} for one address, or ${EXAMPLE}` };
  const remedy =
    `write ${textOf(from(base))} for that network, ` +
    `or ${textOf(from(address))} for ${size} addresses from ${address}`;
  return { what, remedy };
}

/** Each address in ascending order, or the first fault. `index`: the item with the fault. */
function parseRange(text: string): string[] | (FaultAndRemedy & { index?: number }) {
  const items = itemsOf(text);
  const numbers = new Set<number>();
  for (const { part, index } of items) {
    const faulty = ({ what, remedy }: FaultAndRemedy) =>
      items.length === 1
        ? { what, remedy }
        : { what: `${JSON.stringify(part)} ${what}`, remedy, index };
    const span = spanOf(part);
    if ("what" in span) return faulty(span);
    const size = numbers.size + sizeOf(span);
    if (size > MAX_SERVICE_IPS) {
      const what = `makes a range of ${size} addresses`;
      return faulty({ what, remedy: `use at most ${MAX_SERVICE_IPS}: a Service takes one` });
    }
    for (let number = span.first; number <= span.last; number++) {
      if (numbers.has(number)) {
        return faulty({ what: `repeats ${intToIpv4(number)}`, remedy: "write each address once" });
      }
      numbers.add(number);
    }
  }
  return numbers.size === 0 ? EMPTY : [...numbers].sort((a, b) => a - b).map(intToIpv4);
}

/** Each address of a range, in ascending order. The text must have passed the schema. */
export function expandIpRange(text: string): string[] {
  const parsed = parseRange(text);
  return Array.isArray(parsed) ? parsed : [];
}

/** Whether the text is two single addresses with others between them. It may mean all of them. */
export function looksLikeRangeEnds(text: string): boolean {
  const parts = itemsOf(text).map(({ part }) => part);
  if (parts.length !== 2 || !parts.every(isIPv4)) return false;
  const [first = 0, last = 0] = parts.map(ipv4ToInt);
  return Math.abs(last - first) > 1;
}

/** An entry of `spec.blocks` in Cilium's pool. */
const block = z.union([
  z.strictObject({ cidr: z.string() }).transform(({ cidr }) => cidr),
  z
    .strictObject({ start: z.string(), stop: z.string().optional() })
    .transform(({ start, stop }) => (stop === undefined ? start : `${start}-${stop}`)),
]);

/** A list becomes a text with one line for each item. */
const list = z
  .array(z.union([z.string(), block]))
  .transform((items) => items.map((item) => item.replaceAll("\n", " ")).join("\n"));

export const ipRangeSchema = spelled(
  z.string().superRefine((text, context) => {
    const parsed = parseRange(text);
    if (Array.isArray(parsed)) return;
    const { index, ...params } = parsed;
    const isOfItem = index !== undefined && text.trim().includes("\n");
    context.addIssue({ code: "custom", params, path: isOfItem ? [index] : [] });
  }),
  { structure: z.union([list, ...block.options]), remedy: `${EXAMPLE}, or a list of such ranges` },
);
