/** Webhooks and policies that refuse ConfigMaps in one namespace. */
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { Server } from "node:net";
import { resolve } from "node:path";
import type { Cluster } from "./cluster";
import { isAccepted } from "./kinds";
import { until } from "./seeds";

const GROUP = "/apis/admissionregistration.k8s.io/v1";

export class Refusal {
  /** `objects`: plural of the kind -> its content for a namespace. */
  constructor(private readonly objects: Readonly<Record<string, (name: string) => object>>) {}

  /** Waits until the API server applies it. */
  async add({ request }: Cluster, name: string): Promise<void> {
    for (const [plural, content] of Object.entries(this.objects)) {
      await request("POST", `${GROUP}/${plural}`, { metadata: { name }, ...content(name) });
    }
    await until(async () => !(await takesConfigMaps(request, name)));
  }

  async remove({ request }: Cluster, name: string): Promise<void> {
    for (const plural of Object.keys(this.objects)) {
      await request("DELETE", `${GROUP}/${plural}/${name}`);
    }
    await until(() => takesConfigMaps(request, name));
  }
}

const takesConfigMaps = (request: Cluster["request"], namespace: string): Promise<boolean> =>
  isAccepted(
    request("POST", `/api/v1/namespaces/${namespace}/configmaps?dryRun=All`, {
      metadata: { name: "probe" },
    }),
  );

const configMaps = { apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"] };
const rule = { ...configMaps, operations: ["CREATE", "UPDATE"] };
const only = (name: string) => ({ matchLabels: { "kubernetes.io/metadata.name": name } });

const fixture = (file: string): string =>
  readFileSync(resolve(__dirname, "..", "fixtures", "api", file), "utf8");

export const webhookClient = (port: number): object => ({
  url: `https://127.0.0.1:${port}/`,
  caBundle: Buffer.from(fixture("webhook.crt")).toString("base64"),
});

/** At this port of the loopback address. */
export const webhook = (port: number): Refusal =>
  new Refusal({
    validatingwebhookconfigurations: (name) => ({
      webhooks: [
        {
          name: "hook.example.com",
          clientConfig: webhookClient(port),
          rules: [rule],
          namespaceSelector: only(name),
          sideEffects: "None",
          admissionReviewVersions: ["v1"],
        },
      ],
    }),
  });

/** The server of such a webhook. */
export function refusingWebhook(message = "no greetings today"): Server {
  const tls = { cert: fixture("webhook.crt"), key: fixture("webhook.key") };
  return createServer(tls, (asked, response) => {
    let body = "";
    asked.setEncoding("utf8").on("data", (chunk: string) => (body += chunk));
    asked.on("end", () => {
      const uid = /"uid":"([^"]+)"/.exec(body)?.[1];
      const answer = { uid, allowed: false, status: { message } };
      const review = { apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview" };
      response.writeHead(200, { "content-type": "application/json" });
      response.end(JSON.stringify({ ...review, response: answer }));
    });
  });
}

export const policy = new Refusal({
  validatingadmissionpolicies: (name) => ({
    spec: {
      matchConstraints: { resourceRules: [rule], namespaceSelector: only(name) },
      validations: [{ expression: "false", message: "greetings need an owner" }],
    },
  }),
  validatingadmissionpolicybindings: (name) => ({
    spec: { policyName: name, validationActions: ["Deny"] },
  }),
});
