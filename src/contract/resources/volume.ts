/** The inputs and outputs of `Volume`. */
import { z } from "zod";
import { absolutePathField, ipField, nameField } from "./fields";
import { movedFromField, pinnedHostFields } from "./placement";

export const inputs = z.object({
  ...pinnedHostFields,
  vm: nameField.describe("The VM that uses the volume."),
  name: nameField.describe("Its name among the volumes of that VM."),
  image: absolutePathField.describe("The image's path on the host."),
  sizeMiB: z
    .int()
    .min(1)
    .describe(
      "Size in MiB. A volume can grow, but never shrink. With QEMU, it can grow while the VM runs.",
    ),
  fsType: z
    .enum(["ext4", "xfs", "none"])
    .meta({ id: "FileSystemType" })
    .default("ext4")
    .describe("none is a raw device."),
  label: z
    .string()
    .regex(/^[A-Za-z0-9._-]{0,16}$/, "must be at most 16 letters, digits, '.', '_' or '-'")
    .describe("File system label. Empty only for an imported image that has none."),
  onDelete: z
    .enum(["retain", "trash", "delete"])
    .meta({ id: "OnDelete" })
    .default("retain")
    .describe(
      "What happens to the image when the volume is removed. retain (default): it is kept. " +
        "trash: it is moved to the trash. delete: it is deleted.",
    ),
  wipe: z
    .string()
    .min(1)
    .optional()
    .describe(
      "Identifies the image to erase. If the text is wrong, the error shows the correct text.",
    ),
  address: ipField
    .optional()
    .describe("The guest's address. The provider logs in there to grow a mounted file system."),
});
export type Inputs = z.infer<typeof inputs>;

/** The content of an image that is as the inputs say. */
export const CONTENT_OK = "as stated";

export const outputs = z.object({
  sizeMiB: z.number().describe("The size of the image, in MiB."),
  movedFrom: movedFromField,
  status: z
    .string()
    .describe(
      "ready; missing: was created and is gone; creating, growing, trashing, deleting: " +
        "interrupted; held: interrupted work still holds its VM; retained; unrecorded.",
    ),
  ownership: z.string().describe("owned, renamed, altered, missing or `owned by URN`."),
  identity: z
    .string()
    .optional()
    .describe("The generation and the ID of its VM's disks, which tell them from a namesake's."),
  content: z
    .string()
    .default(CONTENT_OK)
    .describe(
      "The content of the image: `as stated`, `no label`, `no file system`, " +
        "`another file system: TYPE`, `another label: LABEL`, `truncated: it had N MiB`, " +
        "`replaced: its VM has another file open`, or `no access: for the user microvm`.",
    ),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "Volume",
  description:
    "The image of a VM's disk. Created with its file system and grown in place. Never shrunk, " +
    "formatted again or replaced. By default, it stays when it is removed from the site.",
  inputs,
  outputs,
} as const;

/** The command that labels the file system in an image or on a device. */
export const labelCommand = (fsType: string, target: string, label: string): string =>
  fsType === "xfs" ? `xfs_admin -L ${label} ${target}` : `e2label ${target} ${label}`;

/** What blkid finds on a raw volume: nothing, or a Ceph OSD (plain, encrypted, or in LVM). */
export const RAW_TYPES = ["", "ceph_bluestore", "crypto_LUKS", "LVM2_member"];
