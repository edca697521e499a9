/** The local volume of a seed that stays with Pulumi: that of Gitea. Pure. */
import { z } from "zod";
import { DOCS } from "../../../contract/manual";
import type { Inputs } from "./state";

export const LOST_PV_GUIDE = `${DOCS}/gitops.md#a-lost-volume-of-gitea`;

const pinned = z.object({ nodeSelector: z.object({ "kubernetes.io/hostname": z.string() }) });

export const nodePinnedInValues = (values: unknown): string | undefined =>
  pinned.safeParse(values).data?.nodeSelector["kubernetes.io/hostname"];

export const giteaVolumeNode = ({ owner, values }: Inputs): string | undefined =>
  owner === "pulumi" ? nodePinnedInValues(JSON.parse(values)) : undefined;

/** A further sentence of the remedy for pods that are not ready. Empty without such a volume. */
export function giteaVolumeRemedy(wanted: Inputs): string {
  const node = giteaVolumeNode(wanted);
  if (node === undefined) return "";
  return ` If its volume is lost, or not on the node ${node}, replace its claim: ${LOST_PV_GUIDE}`;
}
