/** Faults of volumes and shares. */
import { testFaults } from "../cases";
import type { Case } from "../cases";

testFaults([
  [
    "one image for two VMs",
    (s) => s.replace("vsockCid: 32", "volumes: { var: { image: /var/lib/microvms/kw1/var.img } }"),
    "vms.kw2.volumes.var.image: image /var/lib/microvms/kw1/var.img is already used by vms.kw1",
  ],
  [
    "path with a '.' part",
    (s) => s.replace("vsockCid: 32", "volumes: { var: { image: /srv/./var.img } }"),
    "vms.kw2.volumes.var.image: has empty or '.' parts; write each '/' once",
  ],
  [
    "one resource name for two volumes",
    (s) =>
      s
        .replace("  kw2:", "  kw1-a:")
        .replace("vsockCid: 32", "volumes: { b: { size: 1GiB } }")
        .replace("vsockCid: 31", "volumes: { a-b: { size: 1GiB } }"),
    "vms.kw1-a.volumes.b: the resource name kw1-a-b of the volume is already used by vms.kw1",
  ],
  [
    "one label for two volumes of a VM",
    (s) =>
      s.replace(
        "vsockCid: 32",
        "volumes: { postgres-data-primary: { size: 1GiB }, postgres-data-premium: { size: 1GiB } }",
      ),
    "vms.kw2.volumes.postgres-data-primary.label: label postgres-data-pr is already used by " +
      "volumes.postgres-data-premium",
  ],
  ...[
    ["size: 299MiB, mountPoint: /d", "size: must be at least 300MiB for xfs"],
    ["size: 1GiB, mountPoint: /d, label: thirteen-char", "label: must have at most 12 characters"],
    ["size: 1GiB", "mountPoint: is missing, but xfs grows only while it is mounted"],
  ].map(([keys = "", fault = ""]): Case => [
    `XFS with ${keys}`,
    // The default label of this name would be too long for XFS.
    (s) => s.replace("vsockCid: 32", `volumes: { postgres-data: { fsType: xfs, ${keys} } }`),
    `vms.kw2.volumes.postgres-data.${fault}`,
  ]),
  [
    "one mount point for two volumes",
    (s) => s.replace("vsockCid: 32", "volumes: { v: { size: 1GiB, mountPoint: /var } }"),
    "vms.kw2.volumes.var.mountPoint: mount point /var is already used by volumes.v",
  ],
  [
    "one serial number for two raw disks",
    (s) =>
      s.replace(
        "vsockCid: 32",
        "volumes: { object-storage-daemon-1: { size: 1GiB, fsType: none }, " +
          "object-storage-daemon-2: { size: 1GiB, fsType: none } }",
      ),
    "serial number object-storage-daemo is already used by volumes.object-storage-daemon-1",
  ],
  [
    "an erased volume with a file system",
    (s) => s.replace("vsockCid: 32", "volumes: { var: { wipe: now } }"),
    "vms.kw2.volumes.var.wipe: the volume var has a file system, and only raw volumes are erased",
  ],
  [
    "an erased volume that is protected",
    (s) =>
      s.replace(
        "vsockCid: 32",
        "volumes: { osd: { size: 1GiB, fsType: none, protect: true, wipe: now } }",
      ),
    "vms.kw2.volumes.osd.wipe: the volume osd is protected; set its protect: false for the run",
  ],
  [
    "a profile that erases volumes",
    (s) => s.replace("mountPoint: /var", "mountPoint: /var, wipe: now"),
    "profiles.worker.volumes.var.wipe: unknown key",
  ],
  ...["volumes", "shares"].map((kind): Case => [
    `a commented entry of ${kind}`,
    (s) => s.replace("vsockCid: 32", `${kind}:\n      var:\n      #  size: 20GiB`),
    `33:7 vms.kw2.${kind}.var: has no value; ` +
      "write null to remove it, or delete the line to keep it",
  ]),
  [
    "a volume of a profile without a value",
    (s) => s.replace("{ size: 10GiB, mountPoint: /var }", ""),
    "11:7 profiles.worker.volumes.var: has no value",
  ],
  [
    "null for a volume that the profile does not have",
    (s) => s.replace("vsockCid: 32", "volumes: { vra: null }"),
    "32:21 vms.kw2.volumes.vra: is null, but the profile has no vra to remove; known: var",
  ],
  [
    "null for a share that the profile does not have",
    (s) => s.replace("vsockCid: 32", "shares: { a: null }"),
    "vms.kw2.shares.a: is null, but the profile has no a to remove; there are none",
  ],
  [
    "path with '..'",
    (s) => s.replace("mountPoint: /var", "mountPoint: /var/../etc"),
    "profiles.worker.volumes.var.mountPoint: contains '..'",
  ],
  [
    "path with shell characters",
    (s) => s.replace("mountPoint: /var", 'mountPoint: "/var/$(id)"'),
    "profiles.worker.volumes.var.mountPoint: is not a plain absolute path",
  ],
  [
    "volume without size",
    (s) => s.replace("size: 10GiB, ", ""),
    "vms.kw1.volumes.var.size: the volume var of kw1 has no size; set size: 20GiB",
  ],
  [
    "malformed size",
    (s) => s.replace("10GiB", "10GB"),
    "profiles.worker.volumes.var.size: has an ambiguous unit",
  ],
  [
    "size with a part of a MiB",
    (s) => s.replace("10GiB", "0.3MiB"),
    "profiles.worker.volumes.var.size: is not a whole number of MiB",
  ],
  [
    "unsupported image format",
    (s) => s.replace("vsockCid: 32", "volumes: { var: { image: /srv/var.qcow2 } }"),
    "vms.kw2.volumes.var.image: does not end in .img or .raw; name the image file",
  ],
  [
    "a share without source",
    (s) => s.replace("vsockCid: 32", "shares: { models: { mountPoint: /models } }"),
    "vms.kw2.shares.models.source: is missing; set it (text)",
  ],
  ...["/etc", "/etc/ssh", "/nix", "/nix/store", "/nix/.ro-store", "/proc", "/sys", "/dev"].map(
    (place): Case => [
      `a volume at ${place}`,
      (s) => s.replace("vsockCid: 32", `volumes: { v: { size: 1GiB, mountPoint: ${place} } }`),
      `32:45 vms.kw2.volumes.v.mountPoint: nothing can be mounted at ${place}: `,
    ],
  ),
  ...["/", "/run", "/nix/store/x", "/nix/.ro-store/x", "/proc/x", "/sys/fs/bpf", "/dev/shm"].map(
    (place): Case => [
      `a share at ${place}`,
      (s) => s.replace("vsockCid: 32", `shares: { v: { source: /srv, mountPoint: ${place} } }`),
      `vms.kw2.shares.v.mountPoint: nothing can be mounted at ${place}: `,
    ],
  ),
  [
    "a reserved mount point of the profile",
    (s) => s.replace("mountPoint: /var", "mountPoint: /etc"),
    "profiles.worker.volumes.var.mountPoint: nothing can be mounted at /etc: the guest's own /etc",
  ],
  ...["etc", "ro-store"].map((tag): Case => [
    `a share with the tag ${tag}`,
    (s) => s.replace("vsockCid: 32", `shares: { ${tag}: { source: /a, mountPoint: /b } }`),
    `vms.kw2.shares.${tag}: the tag ${tag} is reserved for the share of the`,
  ]),
]);
