/** Kinds of other projects in the API server, without their schemas. */
import { crdEstablishedGate } from "../../src/clients/readiness/platform";
import type { Cluster } from "./cluster";
import { until } from "./seeds";

export interface Kind {
  /** `helm.toolkit.fluxcd.io` */
  group: string;
  version: string;
  /** Its plural has one more letter. */
  kind: string;
}

const LOOSE = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

export function definitionOf({ group, version, kind }: Kind) {
  const singular = kind.toLowerCase();
  const plural = `${singular}s`;
  const schema = { type: "object", properties: { spec: LOOSE, status: LOOSE } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind, listKind: `${kind}List`, plural, singular },
      versions: [
        {
          name: version,
          served: true,
          storage: true,
          subresources: { status: {} },
          schema: { openAPIV3Schema: schema },
        },
      ],
    },
  };
}

/** Waits until the API serves it. */
export async function makeKind(cluster: Cluster, kind: Kind): Promise<void> {
  const definition = definitionOf(kind);
  const { plural } = definition.spec.names;
  const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  await cluster.request("POST", path, definition);
  const established = crdEstablishedGate(definition.metadata.name);
  await until(async () => (await established.look(cluster.objects)) === undefined);
  // The API serves it a moment later.
  const served = `/apis/${kind.group}/${kind.version}/${plural}`;
  await until(() => isAccepted(cluster.request("GET", served)));
}

export const isAccepted = (request: Promise<unknown>): Promise<boolean> =>
  request.then(
    () => true,
    () => false,
  );
