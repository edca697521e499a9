/** The keys of `cluster.loadBalancer`. */
import { z } from "zod";
import { ipOfNumber, isIPv4, numberOf } from "../../contract/ip";
import { variable } from "../gitops/schema";
import { oneAddress } from "../network/scalars";
import { defaulted, key } from "../parse/keys";
import { text } from "../parse/scalars";

function addressesOf(range: string): string[] {
  const [first = 0, last = 0] = range.split("-").map(numberOf);
  return Array.from({ length: last - first + 1 }, (_, index) => ipOfNumber(first + index));
}

const range = text({
  test: (value) => value.split("-").length === 2 && value.split("-").every(isIPv4),
  what: "is not a range of IPv4 addresses",
  remedy: "write the first and the last one: 192.0.2.200-192.0.2.209",
});

export const LOAD_BALANCER = {
  range: key(range, "Free addresses in the network of the workers.").map(addressesOf).required(),
  addresses: defaulted(
    z.record(variable, oneAddress),
    {},
    "Fixed addresses of the range by name, such as INGRESS_IP. The tree gets them as settings. " +
      "Default: none.",
  ),
};
