/** A chart with a ConfigMap, a Secret and a Deployment, and faults on demand. */
import { execFile, execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { Server } from "node:http";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import type { ChartLogin } from "../../src/contract/resources/seed";

const CHART = (version: string): string => `apiVersion: v2
name: demo
version: ${version}
`;

const SCHEMA = {
  type: "object",
  properties: { greeting: { type: "string", pattern: "^[a-z ]*$" } },
};

const VALUES = `greeting: hello
password: ""
replicas: 1
`;

const OBJECTS = `apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
data:
  greeting: {{ .Values.greeting | quote }}
  {{- with .Values.note }}
  note: {{ . | quote }}
  {{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
data:
  password: {{ .Values.password | b64enc | quote }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: { app: {{ .Release.Name }} }
  template:
    metadata:
      labels: { app: {{ .Release.Name }} }
    spec:
      containers:
      - name: main
        image: example.com/demo:{{ .Chart.Version }}
`;

/** Server-side apply refuses it, after Helm has made its record. */
const REFUSED = `{{- if .Values.refused }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Values.refused }}
{{- end }}
`;

/** Nothing runs Jobs here, so it never ends. */
const HOOK = `{{- if .Values.hook }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-hook
  annotations: { helm.sh/hook: "pre-install,pre-upgrade" }
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{ name: main, image: example.com/hook }]
{{- end }}
`;

const UNKNOWN_KIND = `{{- if .Values.unknownKind }}
apiVersion: example.com/v1
kind: Unknown
metadata:
  name: unknown
{{- end }}
`;

/** Returns its directory. */
export function makeChart(parent: string, version: string): string {
  const path = join(parent, `demo-${version}`);
  mkdirSync(join(path, "templates"), { recursive: true });
  writeFileSync(join(path, "Chart.yaml"), CHART(version));
  writeFileSync(join(path, "values.yaml"), VALUES);
  writeFileSync(join(path, "values.schema.json"), JSON.stringify(SCHEMA));
  const templates = { objects: OBJECTS, refused: REFUSED, hook: HOOK, unknown: UNKNOWN_KIND };
  for (const [name, text] of Object.entries(templates)) {
    writeFileSync(join(path, "templates", `${name}.yaml`), text);
  }
  return path;
}

/** A program that notes its arguments and its environment, and becomes `helm`. Returns its path. */
export function notingHelm(directory: string, helm: string): { program: string; notes: string } {
  const program = join(directory, "helm");
  const notes = join(directory, "notes");
  const script = `#!/bin/sh
{ printf '%s\\n' "helm $*"; env; } >>'${notes}'
exec '${helm}' "$@"
`;
  writeFileSync(notes, "");
  writeFileSync(program, script, { mode: 0o755 });
  return { program, notes };
}

/** Into an OCI registry without TLS: oci://HOST/charts/demo. It may run in this process. */
export async function pushChart(
  helm: string,
  chart: string,
  host: string,
  { username, password }: ChartLogin,
): Promise<void> {
  const directory = `${chart}-package`;
  execFileSync(helm, ["package", chart, "--destination", directory]);
  const [file = ""] = readdirSync(directory);
  const login = ["--plain-http", `--username=${username}`, `--password=${password}`];
  await promisify(execFile)(helm, [
    "push",
    join(directory, file),
    `oci://${host}/charts`,
    ...login,
  ]);
}

/** Serves the chart on loopback to those who log in. Returns its URL, and what ends it. */
export async function privateRepository(
  helm: string,
  chart: string,
  { username, password }: ChartLogin,
): Promise<{ url: string; stop: () => void }> {
  const directory = `${chart}-repository`;
  execFileSync(helm, ["package", chart, "--destination", directory]);
  execFileSync(helm, ["repo", "index", directory]);
  const expected = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
  const server: Server = createServer(({ url = "", headers }, response) => {
    const file = join(directory, basename(url));
    const status = headers.authorization !== expected ? 401 : existsSync(file) ? 200 : 404;
    response.writeHead(status).end(status === 200 ? readFileSync(file) : "");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  return { url: `http://127.0.0.1:${address.port}`, stop: () => server.close() };
}
