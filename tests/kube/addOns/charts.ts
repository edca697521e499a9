/** Small charts with the traits of Cilium's and Rook's that matter to a first installation. */
import { createReadStream } from "node:fs";
import { createServer } from "node:http";
import { basename, join, resolve } from "node:path";
import { freePorts } from "../../../dev/lab/machines/freePorts";
import { definitionOf } from "../kinds";
import type { Harness } from "./harness";

export const MONITOR = { group: "monitoring.coreos.com", version: "v1", kind: "ServiceMonitor" };
const CEPH = { group: "ceph.rook.io", version: "v1", kind: "CephCluster" };

const workload = (kind: string, name: string, note = "none"): string => `---
apiVersion: apps/v1
kind: ${kind}
metadata: { name: "${name}" }
spec:
  selector: { matchLabels: { app: "${name}" } }
  template:
    metadata: { labels: { app: "${name}" }, annotations: { note: "${note}" } }
    spec:
      containers: [{ name: main, image: "example.com/main:{{ .Chart.Version }}" }]
`;

const HAS_MONITORS = '.Capabilities.APIVersions.Has "monitoring.coreos.com/v1"';

/** It checks for the CRDs, unless it is told to trust that they exist. */
const CILIUM = `${workload("DaemonSet", "{{ .Release.Name }}", "{{ .Values.note }}")}
{{- if .Values.adapts }}
${workload("Deployment", "adapting", `{{ ${HAS_MONITORS} }}`)}
{{- end }}
{{- with (.Values.prometheus).serviceMonitor }}{{ if .enabled }}
{{- if not (or .trustCRDsExist ($${HAS_MONITORS})) }}
{{ fail "Service Monitor requires monitoring.coreos.com/v1 CRDs" }}
{{- end }}
---
apiVersion: monitoring.coreos.com/{{ $.Values.monitorVersion | default "v1" }}
kind: ServiceMonitor
metadata: { name: {{ $.Release.Name }} }
{{- end }}{{ end }}
{{- if .Values.hook }}
---
{ "apiVersion": "example.com/v1", "kind": "Check",
  "metadata": { "name": "check", "annotations": { "helm.sh/hook": "post-install" } } }
{{- end }}
`;

/** Each version has 50 accounts of its own, and a role for which it states a namespace. */
const ROOK = `${workload("Deployment", "rook-ceph-operator")}---
${JSON.stringify(definitionOf(CEPH))}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: "rook-{{ .Chart.Version }}", namespace: {{ .Release.Namespace }} }
{{- range until 50 }}
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: "csi-{{ $.Chart.Version }}-{{ . }}" }
{{- end }}
`;

const ROOK_CLUSTER = `apiVersion: ceph.rook.io/v1
kind: CephCluster
metadata: { name: {{ .Release.Namespace }} }
spec: { cephVersion: { image: "example.com/ceph:{{ .Chart.Version }}" } }
`;

const CHARTS = [
  ["cilium", "1.20.0", CILIUM],
  ...["v1.19.2", "v1.19.5", "v1.20.6"].flatMap((version) => [
    ["rook-ceph", version, ROOK],
    ["rook-ceph-cluster", version, ROOK_CLUSTER],
  ]),
];

/** Serves them on loopback, with the lab's charts of OpenEBS and Gitea. */
export async function serveCharts({ home, write, sh }: Harness) {
  for (const [name = "", version = "", template = ""] of CHARTS) {
    const chart = JSON.stringify({ apiVersion: "v2", name, version });
    write(`sources/${name}-${version}/Chart.yaml`, chart);
    write(`sources/${name}-${version}/templates/all.yaml`, template);
  }
  const lab = resolve(__dirname, "../../../dev/lab/gitops/charts");
  await sh(`helm package sources/* -d charts
    helm package '${lab}/openebs' '${lab}/gitea' --version 1.0.0 -d charts
    helm repo index charts`);
  const [port = 0] = await freePorts(1);
  const server = createServer(({ url = "" }, response) => {
    createReadStream(join(home, "charts", basename(url))).pipe(response);
  }).listen(port, "127.0.0.1");
  return { url: `http://127.0.0.1:${port}`, stop: () => server.close() };
}
