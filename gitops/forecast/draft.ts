/** A forecast while it is made: what is known, and what has been found so far. */
import { isOutage } from "../../clients/kube/failure";
import type { FluxAction, FluxChange } from "../../contract/fluxPlan";
import type { Build } from "../tree/build";
import type { JsonMap } from "../tree/json";
import { keyOf, shown } from "../tree/objects";
import type { Content } from "../tree/objects";
import { awaitedBy, idOf, inventoryOf, ownerOf, staysSuspended } from "./inventory";
import type { Kind, Ref } from "./inventory";
import { remembered } from "./live";
import type { Live } from "./live";
import type { Versions } from "./versions";

/** Why an object is deleted. */
export interface Cause {
  /** The Kustomization that begins the deletion. */
  by: string;
  /** The objects with which it goes, the outermost first. */
  within: Ref[];
  /** What the Kustomization does to the outermost one. */
  how: "deletes" | "reinstalls" | "replaces" | "scales down";
  /** What the new tree still has of them. */
  kept?: string | undefined;
  /** It depends on the order in which Flux reconciles. */
  isRace?: boolean;
}

/** An object with data that is deleted. */
export interface Loss extends Cause {
  ref: Ref;
  remark?: string;
}

export class Draft {
  /** By Kustomization, and by the id of the object. */
  readonly changes = new Map<string, Map<string, FluxChange>>();
  readonly losses = new Map<string, Loss>();
  /** Ids of all objects that go. */
  readonly deleted = new Set<string>();
  /** Every way in which data goes that the new tree needs. Each has its own remedy. */
  readonly accidents: Loss[] = [];
  /** The objects that go although the new tree needs them, once for each outermost cause. */
  readonly needed = new Set<string>();
  /** Kustomization -> an object of it that the API server refuses. */
  readonly refused = new Map<string, string>();
  /** Kustomization -> an object that it refers to, and that will not exist. */
  readonly lacking = new Map<string, string>();
  readonly warnings: string[] = [];
  readonly unread: string[] = [];
  /** Id -> the Kustomizations that have the object in the new tree. */
  readonly wanted = new Map<string, { label: string; content: Content }[]>();
  /** Id -> a Kustomization that has it in its inventory. */
  readonly listed = new Map<string, string>();
  /** The objects that have an owner and lead to data, once they have been read. */
  owned: Promise<JsonMap[]> | undefined;

  constructor(
    readonly live: Live,
    /** The Kustomizations in the cluster, by NAMESPACE/NAME. */
    readonly running: ReadonlyMap<string, JsonMap>,
    readonly versions: Versions,
  ) {
    for (const [label, one] of running) {
      for (const ref of inventoryOf(one)) this.listed.set(idOf(ref), label);
    }
  }

  want(builds: ReadonlyMap<string, Build>): void {
    for (const [label, build] of builds) {
      for (const [id, content] of this.objectsOf(build)) {
        remembered(this.wanted, id, () => []).push({ label, content });
      }
    }
  }

  /** kustomize gives a namespace also to cluster-wide kinds that it does not know. */
  refOf(object: JsonMap): Ref {
    const bare = { ...keyOf(object), namespace: "" };
    return this.listed.has(idOf(bare)) ? bare : keyOf(object);
  }

  objectsOf({ objects }: Build): Map<string, Content> {
    return new Map(objects.map((one) => [idOf(this.refOf(one.object)), one]));
  }

  /** What the Kustomization has applied. Undefined: unknown. */
  appliedBy(label: string): Map<string, Content> | undefined {
    const { applied, ahead, root } = this.versions;
    const build = applied.get(ahead === undefined ? label : root)?.builds.get(label);
    return build && this.objectsOf(build);
  }

  /** For `catch`. One kind that cannot be read must not block the commit that repairs it. */
  withoutKind({ kind }: Kind, error: unknown): null {
    if (!isOutage(error)) throw error;
    this.unread.push(
      `the state of the kind ${kind}: the API server fails for it with status ${error.code}. ` +
        "Its webhook or its API service may be down",
    );
    return null;
  }

  /** A deletion stands, whatever else is found for the object. */
  add(label: string, action: FluxAction, ref: Ref, details: readonly string[] = []): void {
    const all = remembered(this.changes, label, () => new Map<string, FluxChange>());
    if (all.get(idOf(ref))?.action === "delete") return;
    all.set(idOf(ref), { action, object: shown(ref), details: details.filter(Boolean) });
  }

  /** Why the Kustomization does not apply the new tree now. Empty: it does. */
  whyHeld(label: string): string {
    const { builds, unread } = this.versions.wanted;
    const specOf = (name: string) => builds.get(name)?.kustomization.object;
    const own = (name: string): string => {
      if (staysSuspended(this.running.get(name), specOf(name) ?? {})) return "is suspended";
      if (this.refused.has(name)) return `cannot apply ${this.refused.get(name) ?? ""}`;
      if (this.lacking.has(name)) return `needs the missing ${this.lacking.get(name) ?? ""}`;
      const isIdle = unread.some((one) => one.kustomization === name && one.isIdle === true);
      return isIdle ? "is suspended" : "";
    };
    const spec = specOf(label);
    if (spec === undefined) {
      const parent = ownerOf(this.running.get(label));
      const isDeleted = this.deleted.has(idOf(keyOf(this.running.get(label) ?? {})));
      return isDeleted && own(parent) ? `${parent} ${own(parent)}` : "";
    }
    if (own(label) !== "") return `it ${own(label)}`;
    const makers = this.running.has(label) ? [] : (this.wanted.get(idOf(keyOf(spec))) ?? []);
    const awaited = awaitedBy(label, (name) => specOf(name) ?? this.running.get(name));
    const first = [...makers.map((one) => one.label), ...awaited].find(own);
    return first === undefined ? "" : `it waits for ${first}, which ${own(first)}`;
  }
}
