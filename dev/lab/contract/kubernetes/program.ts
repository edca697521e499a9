/**
 * The program for engine.ts. It creates objects in the cluster, like components/gitops. A missing
 * environment variable means an unknown value, as before the cluster exists.
 */
import {
  kubeconfigForPlugin,
  kubernetesProvider,
  kubeSecretData,
} from "../../../../components/gitops/kubernetes";
import { KubeObjectRegistrar } from "../../../../components/gitops/objects";
import { directAccess } from "./access";
import * as pulumi from "../../../../components/sdk/pulumi";
import * as outputs from "@pulumi/pulumi/output";

/** The SDK's mark of a value that a preview does not know. Its declarations leave it out. */
const unknown: unknown = Reflect.get(outputs, "unknown");

/** Unknown, if the environment has no such variable. */
function given(name: string): pulumi.Output<string> {
  const made: unknown = pulumi.output(process.env[name] ?? unknown);
  if (pulumi.Output.isInstance<string>(made)) return made;
  throw new Error("the SDK has changed");
}

const { PORT, SIZE = "1", ENTRY = "key", STOPPED, CONNECTION } = process.env;
const isStopped = STOPPED !== undefined;
const provider = kubernetesProvider("cluster", {
  caFingerprint: given("FINGERPRINT"),
  kubeconfig: kubeconfigForPlugin(given("KUBECONFIG_OF"), Promise.resolve(undefined), isStopped),
});
const access = PORT === undefined || isStopped ? undefined : directAccess(Number(PORT));
const objects = new KubeObjectRegistrar(
  provider,
  Promise.resolve(access),
  Promise.resolve(CONNECTION),
);
const namespace = objects.add(
  "namespace",
  { apiVersion: "v1", kind: "Namespace", name: "engine" },
  { dependsOn: [] },
);
const inside = { apiVersion: "v1", namespace: "engine", isForced: true };
const settings = objects.add(
  "settings",
  { ...inside, kind: "ConfigMap", name: "settings", content: { data: { SIZE, EMPTY: "" } } },
  { dependsOn: [namespace.applied] },
);
const content =
  ENTRY === "" ? { type: "Opaque" } : kubeSecretData({ [ENTRY]: "hunter2-canary", empty: "" });
const key = objects.add(
  "key",
  { ...inside, kind: "Secret", name: "key", content },
  { dependsOn: [namespace.applied] },
);
export const isApplied = Promise.all([settings.applied, key.applied]).then(() => true);
