/** The schema of `volumes` in the site file, in zod. */
import { z } from "zod";
import { defaultImage } from "../../contract/names";
import * as scalar from "../parse/scalars";
import { choice, flag } from "../parse/keys";

export const volume = z
  .strictObject({
    size: scalar.size
      .optional()
      .describe("Required, here or in the profile. Can grow, never shrink. Grows live in QEMU."),
    fsType: choice("ext4", "none").describe("Default: ext4. none: a raw device (Ceph)."),
    mountPoint: scalar.path
      .optional()
      .describe("Where the guest mounts it. Default: not mounted. Not for a raw device."),
    label: scalar.label
      .optional()
      .describe(
        "Label of the file system. Default: VM-VOLUME. If that is longer than 16 characters: the " +
          "first 16 characters of VOLUME. While the VM has renamedFrom, VM is its old name. " +
          "Cannot change.",
      ),
    image: scalar.imagePath
      .optional()
      .describe(
        `Path of the image on the hypervisor. Default: ${defaultImage("VM", "VOLUME")}. ` +
          "A volume with a new name gets a new, empty disk. To keep the data, set image and " +
          "label to the old volume's values.",
      ),
    onDelete: choice("retain", "trash", "delete").describe(
      "What happens to the image when the volume is removed from the site. retain (default) " +
        "keeps it, trash moves it to the trash directory, delete deletes it.",
    ),
    protect: flag.describe(
      "true: Pulumi refuses to delete this volume until protect is false. Default: false.",
    ),
  })
  .describe("A disk of the VM.");

/** A profile has no `wipe`, so that one text cannot erase the disks of several VMs. */
export const volumeOfVm = volume
  .extend({
    wipe: scalar.line
      .optional()
      .describe(
        "Erases a raw volume, for example the disk of an old Ceph cluster. First set any text: " +
          "the preview refuses it and shows the correct text. The VM must be stopped. " +
          "Default: nothing is erased.",
      ),
  })
  .describe("A disk of the VM.");

export const volumesOf = <T extends z.ZodType>(one: T) =>
  z
    .record(scalar.name, one.nullable())
    .optional()
    .describe("By name. null removes a volume of the profile.");

export type VolumeFile = z.infer<typeof volumeOfVm>;
