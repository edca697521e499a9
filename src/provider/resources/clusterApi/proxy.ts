/**
 * Whether programs in Go, such as the plugin `kubernetes`, connect through a proxy from the
 * environment. Follows golang.org/x/net/http/httpproxy, for HTTPS to a name or an IPv4 address.
 * Pure.
 */
import { isInIPv4Cidr } from "../../../contract/ip";

type Environment = Readonly<Record<string, string | undefined>>;

export function usesHttpsProxy(environment: Environment, endpoint: string, port: number): boolean {
  if (variable(environment, "HTTPS_PROXY") === "") return false;
  const host = endpoint.toLowerCase();
  if (host === "localhost" || isInIPv4Cidr(host, "127.0.0.0/8")) return false;
  const exceptions = variable(environment, "NO_PROXY").toLowerCase().split(",");
  return !exceptions.some((one) => isExcepted(one.trim(), host, port));
}

/** The variable in upper or lower case. Empty if it is not set. */
function variable(environment: Environment, name: string): string {
  return environment[name] || environment[name.toLowerCase()] || "";
}

/**
 * Whether NO_PROXY excludes the host: by `*`, a network, or a domain or address with or without a
 * port.
 */
function isExcepted(exception: string, host: string, port: number): boolean {
  if (exception === "*" || isInIPv4Cidr(host, exception)) return true;
  const [, name = exception, only = String(port)] = /^(.+):(\d+)$/.exec(exception) ?? [];
  if (name === "" || only !== String(port)) return false;
  // `.example.org` and `*.example.org` match only subdomains.
  const domain = name.replace(/^\*\./, ".");
  return domain.startsWith(".") ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
}
