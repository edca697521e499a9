/** The common part of all add-ons: Helm releases that are installed in order. */
import type { HelmAction, SeedName, SeedRelease } from "../../contract/gitops";
import * as pulumi from "../sdk/pulumi";
import { Seed } from "./resources";
import type { SeedGate } from "./resources";
import { isMap, merged, sortedJson, textAt } from "./tree/json";
import type { JsonMap } from "./tree/json";

/** A seed of the site, with the releases that the program has read. */
export interface SeedSpec {
  name: SeedName;
  releases: { release: SeedRelease; isSecret: boolean }[];
  /** The time limit from the installation until the add-on is ready. */
  timeoutSeconds: number;
}

export interface AddOnArgs {
  /** Name of the cluster. */
  cluster: string;
  seed: SeedSpec;
  /** Additional conditions after the last release, besides ready workloads. */
  gate?: SeedGate;
  /**
   * Default values for releases that no HelmRelease manages. The site can override them. Other
   * releases are installed with the values that Flux would use.
   */
  defaults?: (release: SeedRelease) => Values;
  /** Actions without hooks, for releases that no HelmRelease manages. Default: none. */
  withoutHooks?: HelmAction[];
  /** Values for the first installation only. Later changes have no effect. */
  first?: Values;
  owner?: "flux" | "pulumi";
  after: pulumi.Input<pulumi.Input<pulumi.Resource>[]>;
}

export type Values = JsonMap;

export class AddOn extends pulumi.ComponentResource {
  readonly seeds: Seed[] = [];

  constructor(type: string, args: AddOnArgs, opts?: pulumi.ComponentResourceOptions) {
    const { cluster, seed, gate, defaults = () => ({}), first, owner = "flux", after } = args;
    const { withoutHooks } = args;
    super(`pulumi-microvm:components:${type}`, seed.name, {}, opts);
    seed.releases.forEach(({ release, isSecret }, index) => {
      const isLast = index === seed.releases.length - 1;
      const values = installedValues(release, defaults(release));
      const before = this.seeds.at(-1);
      const one = new Seed(
        `${seed.name}-${release.releaseName}`,
        {
          ...(release.adopter === undefined && withoutHooks && { withoutHooks }),
          ...release,
          cluster,
          owner,
          values: isSecret ? pulumi.secret(values) : values,
          ...(first && { firstValues: sortedJson(first) }),
          ...(isLast && gate !== undefined && { gate }),
          timeoutSeconds: seed.timeoutSeconds,
        },
        { parent: this, dependsOn: before ?? after },
      );
      this.seeds.push(one);
    });
    this.registerOutputs();
  }

  /** Ready when the add-on is. */
  get ready(): pulumi.Resource[] {
    return this.seeds.slice(-1);
  }
}

/** A text among the values of a release. Empty if they do not state it. */
export function textIn({ values }: SeedRelease, key: string): string {
  const stated: unknown = JSON.parse(values);
  return isMap(stated) ? textAt(stated, key) : "";
}

/**
 * The values as JSON. For releases of the site, defaults are added. Values from the tree do not
 * change.
 */
export function installedValues({ adopter, values }: SeedRelease, defaults: JsonMap): string {
  if (adopter !== undefined) return values;
  const stated: unknown = JSON.parse(values);
  return sortedJson(isMap(stated) ? merged(defaults, stated) : defaults);
}
