/** Services and Cilium's objects for them, as the API lists them. */
import { CILIUM_L2_POLICY } from "../src/contract/loadBalancer";

interface ServiceParts {
  address?: string;
  /** The reason of Cilium's condition. */
  refusal?: string;
  spec?: object;
}

export const serviceObject = (name: string, { address, refusal, spec }: ServiceParts = {}) => ({
  metadata: { name, namespace: "default" },
  spec: { type: "LoadBalancer", ...spec },
  status: {
    loadBalancer: address === undefined ? {} : { ingress: [{ ip: address }] },
    conditions:
      refusal === undefined
        ? []
        : [{ type: "cilium.io/IPAMRequestSatisfied", status: "False", reason: refusal }],
  },
});

export const leaseObject = (service: string, holderIdentity: string) => ({
  metadata: { name: `cilium-l2announce-default.${service}`, namespace: "kube-system" },
  spec: { holderIdentity },
});

/** The plural of a kind -> its objects. */
export type Lists = Record<string, object[]>;

/** kw1 announces default/shop. */
export const ANNOUNCED = {
  services: [serviceObject("shop", { address: "192.0.2.200" })],
  leases: [leaseObject("shop", "kw1")],
  ciliuml2announcementpolicies: [CILIUM_L2_POLICY],
};

/** The answer to the request of a list. Undefined for another request. */
export function listIn(lists: Lists, path: string): object | undefined {
  const items = lists[/\/(\w+)\?/.exec(path)?.[1] ?? ""];
  return items && { items };
}
