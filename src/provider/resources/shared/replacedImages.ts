/**
 * A running VM whose image was moved, deleted or replaced still writes to the file that it has
 * open. Nothing stops such a VM until the operator has chosen one of the two files. Pure.
 */
import { posix } from "node:path";
import { ProviderError } from "../../../base/errors";
import { parseRecord } from "../../../base/record";
import { urnStackPrefix } from "../../../base/urn";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { ReplacedDiskImage } from "../../../clients/host/facts/openImages";

type Facts = Pick<HostFacts, "replacedImages" | "images" | "records">;

/** Throws for the first replaced image that `matters`. */
export function refuseReplaced(
  host: string,
  facts: Facts,
  matters: (image: ReplacedDiskImage) => boolean = () => true,
): void {
  const found = facts.replacedImages?.find(matters);
  if (found === undefined) return;
  const { key, vm, path, name } = found;
  const isThere = facts.images.has(path);
  const event = isThere ? "was replaced" : "was created earlier and is missing now";
  const open = name === "" ? "the previous file" : `the previous file, which is ${name} now`;
  const take = isThere
    ? `To take the file at the path, and lose what ${vm} wrote since`
    : "To restore a backup instead, put it at the path";
  throw new ProviderError(
    "data-loss",
    `${host}: volume ${key} (${path}) ${event}, and ${vm} still writes to ${open}. ` +
      "A restart or a stop would drop that data; nothing was changed",
    `Choose as root on ${host}, then run up. ${howToKeep(found, isThere)} ` +
      `${take}: \`systemctl stop microvm@${vm}\`.`,
  );
}

/** Refuses to remove a VM that writes to a replaced image, unless that has `onDelete: delete`. */
export function refuseRemovalOfOpenImage(
  host: string,
  facts: Facts,
  urn: string,
  isRemoved: (vm: string) => boolean,
): void {
  refuseReplaced(host, facts, ({ key, vm }) => {
    const record = parseRecord(facts.records.get(`volumes/${key}`));
    if (record === undefined || urnStackPrefix(record.urn) !== urnStackPrefix(urn)) return false;
    return isRemoved(vm) && record.onDelete !== "delete";
  });
}

/** The file at the path is kept as a numbered backup. */
function howToKeep({ vm, path, descriptor, name }: ReplacedDiskImage, isThere: boolean): string {
  const keep = `To keep what ${vm} has open`;
  if (descriptor.endsWith("/fd")) {
    return `${keep}, move each image back to its path. To find them: \`ls -l ${descriptor}\`.`;
  }
  const directory = isThere ? "" : `mkdir -p ${posix.dirname(path)} && `;
  if (name !== "") return `${keep}: \`${directory}mv -T --backup=numbered ${name} ${path}\`.`;
  return (
    `${keep}, unmount what hides it. If it was deleted, run this in a shell that stays open ` +
    `until the copy has succeeded: \`${directory}exec 3<${descriptor} && systemctl stop ` +
    `microvm@${vm} && cp --sparse=always --backup=numbered /dev/fd/3 ${path} && exec 3<&-\`.`
  );
}
