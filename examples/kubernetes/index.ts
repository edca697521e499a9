import * as k8s from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { Site, siteArgs } from "pulumi-microvm";

const site = new Site(pulumi.getStack(), await siteArgs());

// Its resources are created when pods can run, and deleted while the cluster still runs.
const provider = site.getKubernetesProvider();

const metadata = { name: "whoami", namespace: "default" };
const labels = { app: "whoami" };
const nodePort = 30080;

new k8s.apps.v1.Deployment(
  "whoami",
  {
    metadata,
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: { containers: [{ name: "whoami", image: "traefik/whoami:v1.11.0" }] },
      },
    },
  },
  { provider },
);

new k8s.core.v1.Service(
  "whoami",
  { metadata, spec: { type: "NodePort", selector: labels, ports: [{ port: 80, nodePort }] } },
  { provider },
);

export const { vms, kubeconfig } = site;
export const url = pulumi.interpolate`http://${site.getVm("kw1").output.address}:${nodePort}`;
