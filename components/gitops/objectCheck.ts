/**
 * Checks an object in the cluster before and after the plugin `kubernetes` applies it.
 *
 * Example: `ageKey` has changed, and somebody has added a second key to the Secret sops-age.
 * 1. `compare` finds that the Secret differs. It refuses a change that the API would reject.
 * 2. `prepare` protects the second key, which the plugin would remove.
 * 3. The plugin applies the Secret. If it has not reached the API, it skips that without an error.
 * 4. `compare` runs again. If the Secret still differs, the run must not end as a success.
 */
import { isDeepStrictEqual } from "node:util";
import { printable } from "../../src/base/printable";
import { Applier, applyObjectSchema, objectApiPath } from "../../src/clients/kube/apply";
import type { ObjectToApply } from "../../src/clients/kube/apply";
import { isHttpUnprocessable, redactRejectedValues } from "../../src/clients/kube/failure";
import { manualFields, ownsUnwantedFields } from "../../src/clients/kube/managedFields";
import { KubeRestClient } from "../../src/clients/kube/objectClient";
import { ownCommand } from "../../src/contract/commands";
import { errorText } from "../../src/contract/errors";
import { OWN_FIELD_MANAGER } from "../../src/contract/names";
import { isJsonMap, helmMerge, sortedJson } from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { kubeKey, objectLabel } from "../../src/gitops/tree/objects";
import { errorWithoutStack } from "../sdk/registration";
import type { KubeApiViaProvider } from "./clusterAccess";

/** The provider limits and cancels each request. */
const NO_LIMITS = { signal: new AbortController().signal, deadline: Infinity };

export type LiveObjectComparison =
  | { status: "same" | "differs"; live: JsonMap }
  | { status: "absent" }
  | { status: "unknown"; cause: string };

export class KubeApplyCheck {
  /** `Secret flux-system/sops-age`. */
  readonly title: string;
  private readonly object: ObjectToApply;
  private readonly path: string;
  /** The object as the last run has stated it. `prepare` reads it. */
  private former: JsonMap | undefined;

  /** `recorded` gives the object as the last run has stated it, or undefined for a new one. */
  constructor(
    private readonly cluster: KubeApiViaProvider,
    private readonly wanted: JsonMap,
    private readonly recorded: () => Promise<JsonMap | undefined>,
  ) {
    this.title = objectLabel(kubeKey(wanted));
    this.object = applyObjectSchema.parse(wanted);
    const { apiVersion, kind, metadata } = this.object;
    // Our few kinds have regular plurals, which saves a request.
    const name = `${kind.toLowerCase().replace(/y$/, "ie")}s`;
    const namespaced = metadata.namespace !== undefined;
    this.path = objectApiPath(apiVersion, { kind, name, namespaced }, metadata);
  }

  /** Compares the cluster with the site. Rejects with a RunError if the API refuses the change. */
  async compare(): Promise<LiveObjectComparison> {
    try {
      const live = await this.read();
      if (live === undefined) return { status: "absent" };
      return { status: (await this.differs(live)) ? "differs" : "same", live };
    } catch (error) {
      if (isHttpUnprocessable(error)) throw this.rejected(error.message);
      return { status: "unknown", cause: firstLineOf(error) };
    }
  }

  /** Makes an update of the object safe. Returns whether the plugin has something to apply. */
  async prepare(found: LiveObjectComparison): Promise<boolean> {
    if (found.status === "absent") return true;
    if (found.status === "same" && manualFields(found.live, []) === undefined) return false;
    const former = (await this.recorded()) ?? this.wanted;
    this.former = former;
    const isEdited = sortedJson(former) !== sortedJson(this.wanted);
    if (found.status !== "differs" && !isEdited) return false;
    await this.keepManualFields(former).catch((error: unknown) => {
      throw errorWithoutStack(
        `${this.title} was not updated, because entries that others have added could be lost: ` +
          `${firstLineOf(error)}\n` +
          `Check the cluster with ${ownCommand("status")}, and run up when its API answers.`,
      );
    });
    return true;
  }

  private async read(): Promise<JsonMap | undefined> {
    const live: unknown = await new KubeRestClient(this.cluster, NO_LIMITS).get(this.path);
    return isJsonMap(live) ? live : undefined;
  }

  /** Asks the API by a dry run, unless the object plainly is as the site states it. */
  private async differs(live: JsonMap): Promise<boolean> {
    if (this.hasRemovedFields(live)) return true;
    const hasValues = isDeepStrictEqual(helmMerge(live, this.wanted), helmMerge(live, live));
    if (hasValues && !ownsUnwantedFields(live, OWN_FIELD_MANAGER, this.wanted)) return false;
    const applier = new Applier(this.cluster, NO_LIMITS, OWN_FIELD_MANAGER);
    return applier.differs(this.object, this.path, live);
  }

  /** Whether kubectl still owns a field that the site has removed. A dry run would keep it. */
  private hasRemovedFields(live: JsonMap): boolean {
    const { wanted, former = wanted } = this;
    return !isDeepStrictEqual(manualFields(live, [wanted]), manualFields(live, [wanted, former]));
  }

  /** A field of `former` is ours, so it goes if the site has removed it. */
  private async keepManualFields(former: JsonMap): Promise<void> {
    const live = await this.read();
    const fields = live && manualFields(live, [this.wanted, former]);
    if (fields === undefined) return;
    await this.cluster.keep({ path: this.path, apiVersion: this.object.apiVersion, fields });
  }

  private rejected(message: string): Error {
    const { kind, metadata } = this.object;
    const isFixed = ["Secret", "ConfigMap"].includes(kind) && message.includes("immutable");
    const command = `kubectl -n ${metadata.namespace ?? ""} delete ${kind.toLowerCase()}`;
    const remedy = isFixed
      ? "It exists with another type, or is immutable. Save the entries that you need, and " +
        `delete it: ${command} ${metadata.name}`
      : "Correct that value in the site file or in the stack's secrets.";
    const cause = printable(redactRejectedValues(message));
    return errorWithoutStack(`${this.title} cannot be updated: ${cause}\n${remedy}`);
  }
}

const firstLineOf = (error: unknown): string =>
  printable(redactRejectedValues(errorText(error)).split("\n")[0] ?? "");
