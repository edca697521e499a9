/**
 * The working state of a forecast, which predicts what Flux does with a commit. Each step adds its
 * findings, and verdict.ts turns them into the plan of the preview.
 *
 * `label` is NAMESPACE/NAME of a Kustomization. Its inventory is Flux's list of what it has
 * applied, and its build is what it makes from a version of the tree.
 */
import { isApiOutage } from "../../clients/kube/failure";
import { getOrCreate } from "../../contract/collections";
import type { FaultAndRemedy } from "../../contract/faults";
import type { FluxAction, FluxChange } from "../../contract/fluxPlan";
import type { Build } from "../tree/build";
import type { JsonMap } from "../tree/json";
import { kubeKey, objectLabel } from "../tree/objects";
import type { ObjectContent } from "../tree/objects";
import { awaitedBy, idOf, fluxInventory, ownerOf, staysSuspended } from "./inventory";
import type { KubeKind, Ref } from "./inventory";
import type { LiveCluster } from "./live";
import type { TreeVersions } from "./versions";

/** Why an object is deleted. */
export interface DeletionCause {
  /** The Kustomization that begins the deletion. */
  by: string;
  /** The objects with which it goes, the outermost first. */
  within: Ref[];
  /** What the Kustomization does to the outermost one. `rolls`: a change that can end a pod. */
  how: "deletes" | "reinstalls" | "replaces" | "scales down" | "rolls";
  /** Names what in the new tree still needs the object. If set, a loss is an accident. */
  neededBy?: string | undefined;
  /** It depends on the order in which Flux reconciles. */
  isRace?: boolean;
}

/** An object with data that is deleted. */
export interface ForecastLoss extends DeletionCause {
  ref: Ref;
  remark?: string;
}

/** An object that the Kustomization `by` creates, changes or deletes. */
export interface TouchedObject {
  by: string;
  ref: Ref;
}

export class FluxDraft {
  /** By Kustomization, and by the id of the object. */
  readonly changes = new Map<string, Map<string, FluxChange>>();
  readonly losses = new Map<string, ForecastLoss>();
  /** By id. Also those that go with another one. */
  readonly touched = new Map<string, TouchedObject>();
  /** The workloads whose pods are replaced. */
  readonly restarted: TouchedObject[] = [];
  /** Ids of all objects that go. */
  readonly deleted = new Set<string>();
  /** Every way in which data goes that the new tree needs. Each has its own remedy. */
  readonly accidents: ForecastLoss[] = [];
  /** The objects that go although the new tree needs them, once for each outermost cause. */
  readonly needed = new Set<string>();
  /** Kustomization -> an object of it that the API server refuses. */
  readonly refused = new Map<string, string>();
  /** Kustomization -> an object that it refers to, and that will not exist. */
  readonly lacking = new Map<string, string>();
  /** What Flux cannot apply, whatever else the commit changes. */
  readonly invalid: FaultAndRemedy[] = [];
  readonly warnings: string[] = [];
  /** What the forecast cannot tell, each with the reason. */
  readonly unread: string[] = [];
  /** Id -> the Kustomizations that have the object in the new tree. */
  readonly wanted = new Map<string, { label: string; content: ObjectContent }[]>();
  /** Id -> a Kustomization that has it in its inventory. */
  readonly listed = new Map<string, string>();
  /** The objects that have an owner and lead to data, once they have been read. */
  owned: Promise<JsonMap[]> | undefined;

  /** Indexes the inventories, so that the steps can look up which Kustomization has an object. */
  constructor(
    readonly live: LiveCluster,
    /** The Kustomizations in the cluster, by NAMESPACE/NAME. */
    readonly running: ReadonlyMap<string, JsonMap>,
    readonly versions: TreeVersions,
  ) {
    for (const [label, one] of running) {
      for (const ref of fluxInventory(one)) this.listed.set(idOf(ref), label);
    }
  }

  /**
   * Adds the objects of these builds to `wanted`, so that later steps know what the new tree has.
   */
  want(builds: ReadonlyMap<string, Build>): void {
    for (const [label, build] of builds) {
      for (const [id, content] of this.objectsOf(build)) {
        getOrCreate(this.wanted, id, () => []).push({ label, content });
      }
    }
  }

  /**
   * Identifies a built object as the inventories do, so that the two can be matched. kustomize
   * gives a namespace also to cluster-wide kinds that it does not know. That namespace is dropped
   * if an inventory has the object without one.
   */
  refOf(object: JsonMap): Ref {
    const bare = { ...kubeKey(object), namespace: "" };
    return this.listed.has(idOf(bare)) ? bare : kubeKey(object);
  }

  /** Whether the object leaves the tree, or goes with one that does. It may stay unmanaged. */
  isLeaving(ref: Ref): boolean {
    const id = idOf(ref);
    const isAbandoned = [...this.changes.values()].some((all) => all.get(id)?.action === "abandon");
    return !this.wanted.has(id) && (this.deleted.has(id) || isAbandoned);
  }

  /** The objects of a build by id, for comparisons with an inventory or another build. */
  objectsOf({ objects }: Build): Map<string, ObjectContent> {
    return new Map(objects.map((one) => [idOf(this.refOf(one.object)), one]));
  }

  /**
   * The objects that the Kustomization has applied, by id: the old side of a comparison. If Flux is
   * ahead of the checkout, they are those of the common commit. Undefined if that version cannot be
   * built.
   */
  appliedBy(label: string): Map<string, ObjectContent> | undefined {
    const { applied, ahead, root } = this.versions;
    const build = applied.get(ahead === undefined ? label : root)?.builds.get(label);
    return build && this.objectsOf(build);
  }

  /**
   * Handles a failed read in a `catch`. If the API server fails for this kind, it notes the gap and
   * returns null: one broken kind must not block the commit that repairs it. Throws other errors.
   */
  noteUnreadableKind({ kind }: KubeKind, error: unknown): null {
    if (!isApiOutage(error)) throw error;
    this.unread.push(
      `the state of the kind ${kind}: the API server fails for it with status ${error.code}. ` +
        "Its webhook or its API service may be down",
    );
    return null;
  }

  /** Reads an object from the cluster. Undefined: it is gone. Null: its kind cannot be read. */
  lookUp(ref: Ref, part: "metadata" | "applied"): Promise<JsonMap | undefined | null> {
    return this.live.find(ref, part).catch((error: unknown) => this.noteUnreadableKind(ref, error));
  }

  /**
   * Records a change for the plan. It replaces an earlier one of the object, but never hides a
   * deletion.
   */
  add(label: string, action: FluxAction, ref: Ref, details: readonly string[] = []): void {
    const all = getOrCreate(this.changes, label, () => new Map<string, FluxChange>());
    if (all.get(idOf(ref))?.action === "delete") return;
    if (action !== "abandon") this.touched.set(idOf(ref), { by: label, ref });
    all.set(idOf(ref), { action, object: objectLabel(ref), details: details.filter(Boolean) });
  }

  /**
   * Tells why the changes of a Kustomization are on hold, as a phrase for the plan: it is
   * suspended, has a refused object, lacks a referenced one, or waits for such a Kustomization. For
   * a deleted one, its parent decides. Empty if Flux acts now.
   */
  whyHeld(label: string): string {
    const { builds, unread } = this.versions.wanted;
    const specOf = (name: string) => builds.get(name)?.kustomization.object;
    const obstacleOf = (name: string): string => {
      if (staysSuspended(this.running.get(name), specOf(name) ?? {})) return "is suspended";
      if (this.refused.has(name)) return `cannot apply ${this.refused.get(name) ?? ""}`;
      if (this.lacking.has(name)) return `needs the missing ${this.lacking.get(name) ?? ""}`;
      const isIdle = unread.some((one) => one.kustomization === name && one.isIdle === true);
      return isIdle ? "is suspended" : "";
    };
    const spec = specOf(label);
    if (spec === undefined) {
      const parent = ownerOf(this.running.get(label));
      const isDeleted = this.deleted.has(idOf(kubeKey(this.running.get(label) ?? {})));
      return isDeleted && obstacleOf(parent) ? `${parent} ${obstacleOf(parent)}` : "";
    }
    if (obstacleOf(label) !== "") return `it ${obstacleOf(label)}`;
    const makers = this.running.has(label) ? [] : (this.wanted.get(idOf(kubeKey(spec))) ?? []);
    const awaited = awaitedBy(label, (name) => specOf(name) ?? this.running.get(name));
    const first = [...makers.map((one) => one.label), ...awaited].find(obstacleOf);
    return first === undefined ? "" : `it waits for ${first}, which ${obstacleOf(first)}`;
  }
}
