/** A forwarded port, and the forms in which Docker, iptables and NixOS write one. Pure. */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { isJsonMap } from "../../contract/json";
import { FORWARD_PROTOCOLS } from "../../contract/networks";
import { splitHostPort } from "../parse/addresses";
import { portSchema } from "../parse/scalars";
import { spelled } from "../parse/spelling";
import { nameOrIpSchema } from "./scalars";

const keys = {
  port: portSchema,
  to: nameOrIpSchema,
  toPort: portSchema.optional(),
  protocol: z.enum(FORWARD_PROTOCOLS).optional(),
};

const SHAPE: FaultAndRemedy = {
  what: "is not in a known form",
  remedy:
    "write { port: PORT OF THE HOST, to: VM OR ADDRESS, toPort: PORT OF THE VM }, " +
    "and protocol: udp for UDP",
};

const EACH_PORT = "write one entry of forward for each port";
const SEVERAL: FaultAndRemedy = {
  what: "has several ports, but forward has no ranges",
  remedy: EACH_PORT,
};

const BOUND: FaultAndRemedy = {
  what: "names an address of the host, but a forwarded port is open on all of them",
  remedy: `if that is acceptable, ${SHAPE.remedy}`,
};

const isBound = (value: unknown): boolean =>
  typeof value === "string" && /^(\d+(\.\d+){3}|\[.*\]):\d/.test(value);

const isSeveral = (value: unknown): boolean =>
  Array.isArray(value)
    ? value.length > 1
    : typeof value === "string" && /(^|:)\d+ ?(-|\.\.|,| ) ?\d/.test(value);

/** `8080:80/udp`, or `8080:web:80`. */
function faultOfPorts(text: string, start = "write"): FaultAndRemedy | undefined {
  const [, outer, to, inner, protocol] =
    /^(\d+)(?::(?:([a-z][\w-]*|\d+(?:\.\d+){3}):)?(\d+))?(?:\/(tcp|udp))?$/i.exec(text) ?? [];
  if (outer === undefined) return undefined;
  const parts = { port: outer, to, toPort: inner, protocol: protocol?.toLowerCase() };
  const entry = Object.entries(parts)
    .flatMap(([key, value]) => (value === undefined ? [] : [`${key}: ${value}`]))
    .join(", ");
  // Docker means two ports by 30000:30010, and iptables a range.
  const range = inner === undefined || to !== undefined ? "" : `. For a range, ${EACH_PORT}`;
  return { what: "has more than a number in port", remedy: `${start} ${entry}${range}` };
}

/** `to` with a port, as in the DNAT rules of iptables. */
function faultOfTarget(to: unknown): FaultAndRemedy | undefined {
  if (typeof to !== "string" || keys.to.safeParse(to).success) return undefined;
  if (/[:\]]\d+-\d+$/.test(to)) return SEVERAL;
  const [, target = to, protocol] = /^(.*)\/(tcp|udp)$/.exec(to) ?? [];
  if (/^\d+$/.test(target)) {
    return { what: "has a port in to", remedy: `write toPort: ${target}, and the VM in to` };
  }
  const { host, port: inner = "" } = splitHostPort(target.replace(/^\w+:\/\/|\/$/g, "")) ?? {};
  if (host === undefined) return undefined;
  const more = protocol === undefined ? "" : `, protocol: ${protocol}`;
  const name = host.includes(":") ? `"${host}"` : host;
  return { what: "has a port in to", remedy: `write to: ${name}, toPort: ${inner}${more}` };
}

function explain(value: unknown): FaultAndRemedy | undefined {
  if (!isJsonMap(value)) {
    if (isSeveral(value)) return SEVERAL;
    const text = typeof value === "string" ? value : "";
    if (isBound(text)) return BOUND;
    const remedy = faultOfPorts(text, "write a map with to and")?.remedy;
    return { ...SHAPE, ...(remedy !== undefined && { remedy }) };
  }
  const { port: outer, to, toPort, protocol } = value;
  const isForeign = Object.keys(value).some((key) => !Object.hasOwn(keys, key));
  if (isForeign && (outer === undefined || to === undefined)) return SHAPE;
  if (isBound(outer)) return BOUND;
  if (isSeveral(outer) || isSeveral(toPort)) return SEVERAL;
  if (!keys.protocol.safeParse(protocol).success) {
    const remedy = "write tcp or udp. For both, write one entry of forward for each";
    return { what: "has a protocol that is not one of the allowed values", remedy };
  }
  const [, inner, its = ""] =
    /^(\d+)\/(tcp|udp)$/.exec(typeof toPort === "string" ? toPort : "") ?? [];
  if (inner !== undefined) {
    return { what: "has a protocol in toPort", remedy: `write toPort: ${inner}, protocol: ${its}` };
  }
  const isMore = typeof outer === "string" && /[:/]/.test(outer);
  return (isMore ? faultOfPorts(outer) : undefined) ?? faultOfTarget(to);
}

export const portForwardSchema = spelled(z.strictObject(keys), { explain });
