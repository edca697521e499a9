/** The first backups in a new bucket. */
import { BACKUP_SECRETS } from "../contract/backups";
import type { ResourceInputs } from "../../contract/resources";
import type { SiteModel } from "../../site/model";
import { siteTraits } from "../../site/traits";
import { resourceClass } from "../../../components/sdk/managed";
import type { ResourceArgs } from "../../../components/sdk/managed";
import * as pulumi from "../../../components/sdk/pulumi";

class FirstBackups extends resourceClass("FirstBackups")<
  ResourceArgs<ResourceInputs<"FirstBackups">>
> {}

/** Does nothing for a site without a bucket, or that cannot be recovered. */
export function registerFirstBackups(
  model: SiteModel,
  options: pulumi.CustomResourceOptions,
): void {
  const bucket = model.cluster?.backup?.bucket?.address;
  if (bucket === undefined || !siteTraits(model).isRecoverable) return;
  const hasMonitor = new pulumi.Config().getSecret(BACKUP_SECRETS.pingUrl) !== undefined;
  new FirstBackups("backups", { bucket, hasMonitor }, options);
}
