/** Registers objects with the plugin `kubernetes`, each between the steps of objectCheck.ts. */
import { ownCommand } from "../../src/contract/commands";
import { isJsonMap, mapAt } from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { isSame, kubeKey } from "../../src/gitops/tree/objects";
import { lastOutputsOfType, lastStateResources } from "../sdk/lastState";
import * as pulumi from "../sdk/pulumi";
import { awaitRegistrations, knownOutput, errorWithoutStack } from "../sdk/registration";
import type { KubeApiViaProvider } from "./clusterAccess";
import { KUBE_TIMEOUT_ENV, registerKubeObject, buildKubeManifest, reachesApi } from "./kubernetes";
import type { KubeObjectArgs } from "./kubernetes";
import { KubeApplyCheck } from "./objectCheck";
import type { ResourceWithWriters } from "./resources";

export interface AppliedKubeObject extends ResourceWithWriters {
  /** For `dependsOn`: this resource, once the cluster has its content. Otherwise, it rejects. */
  readonly applied: Promise<pulumi.Resource>;
}

export interface ObjectOptions {
  parent?: pulumi.Resource;
  dependsOn: (pulumi.Resource | Promise<pulumi.Resource>)[];
  ignoreChanges?: string[];
}

export class KubeObjectRegistrar {
  /** Read at once, before this run changes it. A preview verifies nothing, and needs none. */
  private readonly state: Promise<unknown[]> = pulumi.isDryRun()
    ? Promise.resolve([])
    : lastStateResources().catch(() => []);
  private isConnected: Promise<boolean> | undefined;

  /**
   * `cluster` resolves when the API can be asked. Undefined: it is stopped, or does not exist.
   * `connection` is that output of `ClusterApi`, and `site` the parent of `provider`.
   */
  constructor(
    private readonly provider: pulumi.ProviderResource,
    private readonly cluster: Promise<KubeApiViaProvider | undefined>,
    private readonly connection: Promise<string | undefined>,
    private readonly site?: pulumi.Resource,
  ) {}

  add(name: string, args: KubeObjectArgs, options: ObjectOptions): AppliedKubeObject {
    const before = Promise.all(options.dependsOn.map((one) => Promise.resolve(one)));
    const pending = this.prepare(args, before);
    const dependsOn = pending.then(() => before);
    const object = registerKubeObject(name, args, {
      ...options,
      provider: this.provider,
      dependsOn,
    });
    const applied = pending.then(async (check) => {
      // Without an id, the creation has failed or was not targeted. The engine reports that.
      if (check !== undefined && (await knownOutput(object.id))) await this.verify(check);
      return object;
    });
    // The SDK reports them when it registers the dependent resource.
    for (const promise of [before, applied]) promise.catch(() => undefined);
    return Object.assign(object, { applied });
  }

  /** Returns the check of the object if this run must change it. */
  private async prepare(
    args: KubeObjectArgs,
    before: Promise<pulumi.Resource[]>,
  ): Promise<KubeApplyCheck | undefined> {
    const cluster = await this.cluster;
    const text = await knownOutput(pulumi.jsonStringify(buildKubeManifest(args)));
    const wanted: unknown = JSON.parse(text ?? "null");
    if (cluster === undefined || !isJsonMap(wanted)) return undefined;
    const check = new KubeApplyCheck(cluster, wanted, () => this.formerInputsOf(wanted));
    let found = await check.compare();
    if (pulumi.isDryRun()) return undefined;
    await awaitRegistrations(await before);
    // An API that has just started can fail once.
    if (found.status === "unknown") found = await check.compare();
    if (found.status === "unknown") {
      await pulumi.log.warn(`${check.title} cannot be compared with the site: ${found.cause}`);
    }
    return (await check.prepare(found)) ? check : undefined;
  }

  private async formerInputsOf(wanted: JsonMap): Promise<JsonMap | undefined> {
    const recorded = await lastOutputsOfType("kubernetes:", this.state);
    const inputs = recorded.map((outputs) => mapAt(outputs, "__inputs"));
    return inputs.find((one) => isSame(kubeKey(one), kubeKey(wanted)));
  }

  /** Whether this run has brought the API back. Its refresh has then seen no object. */
  private async beganWithoutApi(): Promise<boolean> {
    const connection = await this.connection;
    if (connection === undefined) return false;
    const recorded = await lastOutputsOfType("microvm:index:ClusterApi", this.state);
    return !recorded.some((api) => api["connection"] === connection);
  }

  /**
   * Rejects if the plugin has skipped the object. A plugin that reaches the API skips nothing. A
   * difference is then only a warning, because the user may have left the object out of this run.
   */
  private async verify(check: KubeApplyCheck): Promise<void> {
    const found = await check.compare();
    if (found.status === "same") return;
    if (found.status === "unknown") {
      throw errorWithoutStack(
        `It is unknown whether ${check.title} was applied: ${found.cause}\n` +
          `Check the cluster with ${ownCommand("status")}, and run up when its API answers.`,
      );
    }
    const options = { provider: this.provider, ...(this.site && { parent: this.site }) };
    if (await (this.isConnected ??= reachesApi(options))) {
      if (await this.beganWithoutApi()) {
        throw errorWithoutStack(
          `${check.title} was not applied: it has changed in the cluster, and the API was down ` +
            "when this run looked for such changes.\nRun up again.",
        );
      }
      await pulumi.log.warn(
        `${check.title} differs from the site: this run has left it out, or another program ` +
          "changes it. Run up with a refresh, and without --target and --exclude",
      );
      return;
    }
    throw errorWithoutStack(
      `${check.title} was not applied: the plugin kubernetes did not get the schema of the API ` +
        `in time.\nRun up again. If the link is slow, set ${KUBE_TIMEOUT_ENV}=600 for that run. ` +
        "The stack keeps that time limit.",
    );
  }
}
