/**
 * What the API servers of the lab did, by their audit logs: dev/lab/flake/scripts/k0s/audit.yaml.
 */
import { z } from "zod";
import { ADMIN_ACCOUNT } from "../../src/clients/k0s/adminAccount";
import { on } from "./lab";

const LOG = "/var/log/k0s-audit.log";

const event = z.object({
  verb: z.string(),
  user: z.object({ username: z.string() }),
  objectRef: z.object({
    resource: z.string(),
    subresource: z.string().optional(),
    name: z.string().optional(),
  }),
  requestObject: z.unknown().optional(),
  requestReceivedTimestamp: z.string(),
});

const cordon = z.object({ spec: z.object({ unschedulable: z.literal(true) }) });

/** The user of the provider's requests. */
export const PROVIDER_USER = "pulumi-microvm";

/** The provider, and the account of the kubeconfig, as which the plugin kubernetes logs in. */
export const STACK_USERS = [PROVIDER_USER, `system:serviceaccount:kube-system:${ADMIN_ACCOUNT}`];

export const isOfStack = (line: string): boolean => STACK_USERS.includes(line.split(" ")[0] ?? "");

/**
 * Requests that drain or delete, in a span of time: `pulumi-microvm delete nodes w1`. A patch that
 * makes a node unschedulable has the verb `cordon`.
 */
export async function audited(
  controllers: readonly string[],
  from: Date,
  to: Date,
): Promise<string[]> {
  const texts = await Promise.all(controllers.map((one) => on(one, `cat ${LOG}`)));
  return texts.flatMap((text) => requestsIn(text, from, to));
}

/** The same of a controller that was destroyed, by its retained volume for /var. */
export async function auditedBefore(
  host: string,
  controller: string,
  from: Date,
): Promise<string[]> {
  const file = LOG.replace("/var", "");
  const image = `/var/lib/microvms/${controller}/var.img`;
  return requestsIn(
    await on(host, `debugfs -R 'cat ${file}' ${image} 2>/dev/null`),
    from,
    new Date(),
  );
}

function requestsIn(log: string, from: Date, to: Date): string[] {
  return log
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => event.parse(JSON.parse(line)))
    .filter(({ requestReceivedTimestamp }) => {
      const at = new Date(requestReceivedTimestamp);
      return at >= from && at <= to;
    })
    .map((one) => (cordon.safeParse(one.requestObject).success ? { ...one, verb: "cordon" } : one))
    .map(({ user, verb, objectRef: { resource, subresource, name = "" } }) =>
      [user.username, verb, subresource ? `${resource}/${subresource}` : resource, name].join(" "),
    );
}
