import * as pulumi from "@pulumi/pulumi";
import { Site, siteArgs } from "pulumi-microvm";

const args = await siteArgs();
const site = new Site(pulumi.getStack(), args);

export const vms = site.vms;

/** Lines for ~/.ssh/known_hosts. */
export const knownHosts = args.model.vms.map(
  ({ name, ip }) => pulumi.interpolate`${ip} ${site.getVm(name).resource.guestHostKey}`,
);
