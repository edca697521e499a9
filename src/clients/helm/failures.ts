/** Turns the output of a failed Helm into one error with a remedy, without secrets. Pure. */
import { ProviderError } from "../../base/errors";
import { printable } from "../../base/printable";
import { ENDING_NAMESPACE_REMEDY } from "../kube/failure";
import { MissingKindsError, parseMissingKinds } from "./leftOut";

const MAX_LENGTH = 1_500;
const HIDDEN = "(hidden)";
/** Shorter secrets are not hidden, because they could be parts of common words. */
const MIN_SECRET_LENGTH = 4;

/** Why the API server rejects an object. The first match counts. */
const REFUSALS = [
  [
    "webhook",
    /failed calling webhook/,
    "A webhook of the cluster does not answer. Fix its service, or delete its configuration.",
  ],
  [
    "denied",
    /admission webhook|denied request/,
    "A webhook or a policy of the cluster refuses the objects. Fix the reported problem.",
  ],
  [
    "claim",
    /for bound claims|field can not be less than|pvc can be resized/,
    "Set the previous size, class and access modes of the PVC again. A PVC can only " +
      "grow, and only if its StorageClass allows that. Deleting it deletes its data.",
  ],
  [
    "immutable",
    /is immutable|may not change once set|cannot change roleRef|updates to .* are forbidden/,
    "This field cannot change. Set its previous value again. Or, if no data depends on the " +
      "object, delete it with kubectl, and run up to create it again. That ends its pods.",
  ],
  ["quota", /exceeded quota/, "Raise the ResourceQuota of the namespace, or request less."],
  ["ending", /because it is being terminated/, ENDING_NAMESPACE_REMEDY],
  [
    "invalid",
    /" is invalid: |failed to create typed patch|quantities must match|illegal base64/,
    "Correct the values or the manifest that set this field.",
  ],
] as const;
export type ApiRefusalCause = (typeof REFUSALS)[number][0];

export const classifyApiRefusal = (message: string): ApiRefusalCause | undefined =>
  REFUSALS.find(([, pattern]) => pattern.test(message))?.[0];

export const apiRefusalRemedy = (cause: ApiRefusalCause | undefined): string =>
  REFUSALS.find(([name]) => name === cause)?.[2] ??
  "Fix the reported problem, or undo the last change of this add-on. Then run up.";

const REMEDIES: readonly [RegExp, string][] = [
  [
    /invalid ownership metadata|cannot be imported into the current release/,
    "The objects belong to something else. Remove them, or give them to this release: label " +
      "app.kubernetes.io/managed-by=Helm, annotations meta.helm.sh/release-name and -namespace.",
  ],
  [
    /no matches for kind|ensure CRDs are installed first/,
    "The cluster lacks the CRDs of the kind. Install the chart that has them first.",
  ],
  ...REFUSALS.map(([, pattern, remedy]): [RegExp, string] => [pattern, remedy]),
  [
    /(pre|post)-(install|upgrade) hooks failed|failed (pre|post)-install/,
    "A hook of the chart has failed. Read the log of its Job with kubectl logs, and fix the cause.",
  ],
  [
    /execution error at.*(CRD|CustomResourceDefinition|monitoring\.coreos\.com)/,
    "The chart requires CRDs. Disable that feature in the values, or for a HelmRelease in " +
      "firstValues of the seed.",
  ],
  [
    /don't meet the specifications of the schema|parse error|execution error at|error calling/,
    "Correct the values of the release.",
  ],
  [
    /(^|: )path "[^"]*" not found|Chart\.yaml file is missing|no such file or directory/,
    "Correct the path of the chart in the GitOps tree.",
  ],
  [
    /failed to update the following repositories|\b401\b|credential not found/,
    "Check that this machine reaches the source of the chart, and correct the username and the " +
      "password in its secretRef.",
  ],
  [
    /not found in .* repositor|chart .* not found|no chart version found|: not found/,
    "Correct the name or the version of the chart.",
  ],
  [
    /not a valid chart repository|failed to fetch|cannot be reached|no such host|dial tcp/,
    "Check that this machine reaches the repository of the chart.",
  ],
  [
    /missing in charts\/ directory/,
    "Run `helm dependency build` in the directory of the chart, and commit the result.",
  ],
];

/** Makes the error for a failed command of Helm. `complained`: its standard error. */
export function helmFailure(
  doing: string,
  complained: string,
  secrets: readonly string[],
): ProviderError {
  const text = errorIn(complained);
  const said = printable(redactSecrets(text, secrets)).slice(0, MAX_LENGTH).trim();
  const remedy =
    REMEDIES.find(([pattern]) => pattern.test(text))?.[1] ?? apiRefusalRemedy(undefined);
  const error = new ProviderError("operation", `${doing}: ${said || "helm failed"}`, remedy);
  const kinds = parseMissingKinds(text);
  return kinds.length === 0 ? error : new MissingKindsError(error, kinds);
}

/** The error comes after the warnings. */
function errorIn(complained: string): string {
  const start = complained.search(/^Error: /m);
  const error =
    start < 0 ? complained.slice(-MAX_LENGTH) : complained.slice(start + "Error: ".length);
  return error.replace(/Use --debug flag to render out invalid YAML/, "").trim();
}

/** Hides each secret in the text, also in the base64 form that Helm writes into a Secret. */
export function redactSecrets(text: string, secrets: readonly string[]): string {
  return secrets
    .filter((secret) => secret.length >= MIN_SECRET_LENGTH)
    .flatMap((secret) => [secret, JSON.stringify(secret).slice(1, -1), base64(secret)])
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, HIDDEN), text);
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** All texts and numbers in the values. */
export function leafStrings(values: unknown): string[] {
  if (typeof values === "string") return [values, ...values.split("\n")];
  if (typeof values === "number") return [String(values)];
  if (typeof values !== "object" || values === null) return [];
  return Object.values(values).flatMap(leafStrings);
}
