/** Hides the secret variables of Flux in reports about apps, which end up in the logs of CI. */
import { z } from "zod";
import { secretMasker } from "../../base/secretMask";
import { KUSTOMIZATIONS_PATH } from "../flux/fluxObjects";
import { ONE_PAGE } from "../kube/objectClient";
import type { ObjectApi } from "../kube/objectClient";

const substituting = z.object({
  postBuild: z.object({
    substituteFrom: z.array(z.object({ kind: z.string(), name: z.string() })),
  }),
});
const secretData = z.record(z.string(), z.string()).default({});

/**
 * Returns a function that hides the values of the Secrets in `substituteFrom`. A short value could
 * be any word, so it is hidden only as a part of the names in `titles`. Takes at most two requests.
 */
export async function readSubstitutionMask(
  objects: Pick<ObjectApi, "list">,
  titles: readonly string[],
): Promise<(text: string) => string> {
  const values = await readSecretVariables(objects);
  const names = titles
    .flatMap((title) => title.split(/[ /]/).slice(1))
    .filter((name) => values.some((value) => `-${name}-`.includes(`-${value}-`)));
  return secretMasker(values, names);
}

async function readSecretVariables(objects: Pick<ObjectApi, "list">): Promise<string[]> {
  const kustomizations = await objects.list(KUSTOMIZATIONS_PATH, ONE_PAGE);
  const sources = kustomizations.flatMap(({ metadata, spec }) =>
    (substituting.safeParse(spec).data?.postBuild.substituteFrom ?? [])
      .filter(({ kind }) => kind === "Secret")
      .map(({ name }) => `${metadata.namespace}/${name}`),
  );
  if (sources.length === 0) return [];
  // The records of Helm are large.
  const query = { ...ONE_PAGE, fieldSelector: "type!=helm.sh/release.v1" };
  return (await objects.list("/api/v1/secrets", query))
    .filter(({ metadata }) => sources.includes(`${metadata.namespace}/${metadata.name}`))
    .flatMap((secret) => Object.values(secretData.parse(secret["data"])))
    .map((encoded) => Buffer.from(encoded, "base64").toString().replaceAll("\n", ""));
}
