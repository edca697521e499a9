/** OpenEBS: volumes in directories of their node, and the default StorageClass. */
import type { HelmAction } from "../../../contract/gitops";
import type * as pulumi from "../../sdk/pulumi";
import { isMap, isTrueAt, mapAt, textAt } from "../tree/json";
import { AddOn, installedValues } from "../addOns";
import type { AddOnArgs, SeedSpec, Values } from "../addOns";

export type OpenEbsArgs = Pick<AddOnArgs, "cluster" | "seed" | "after">;

/** The chart's other engines, and what the chart installs beside them since 4.3. */
const VALUES: Values = {
  "localpv-provisioner": {
    hostpathClass: { isDefaultClass: true, basePath: "/var/openebs/local" },
  },
  engines: {
    local: { lvm: { enabled: false }, zfs: { enabled: false }, rawfile: { enabled: false } },
    replicated: { mayastor: { enabled: false } },
  },
  loki: { enabled: false },
  alloy: { enabled: false },
  minio: { enabled: false },
};

/** The hook is for upgrades from OpenEBS 3, and deletes the provisioner in each upgrade. */
const WITHOUT_HOOKS: HelmAction[] = ["upgrade"];

/** The StorageClass name that the chart uses by default. */
const CLASS = "openebs-hostpath";

export class OpenEbs extends AddOn {
  /** The StorageClass that it makes the default one. Undefined: it makes none. */
  readonly defaultClass: string | undefined;

  constructor(args: OpenEbsArgs, opts?: pulumi.ComponentResourceOptions) {
    const more = { gate: { defaultStorageClass: true }, defaults: () => VALUES };
    super("OpenEbs", { ...args, ...more, withoutHooks: WITHOUT_HOOKS }, opts);
    this.defaultClass = defaultClassOf(args.seed);
  }
}

function defaultClassOf({ releases }: SeedSpec): string | undefined {
  const classes = releases.map(({ release }) =>
    mapAt(parsed(installedValues(release, VALUES)), "localpv-provisioner", "hostpathClass"),
  );
  const found = classes.find((one) => isTrueAt(one, "isDefaultClass"));
  return found && (textAt(found, "name") || CLASS);
}

function parsed(values: string): Values {
  const all: unknown = JSON.parse(values);
  return isMap(all) ? all : {};
}
