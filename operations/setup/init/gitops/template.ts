/** What `init --gitops` knows about the template's tree. A test compares it with the template. */
import { GITEA_IMAGE_TAG } from "../../../../gitops/bootstrap/publicGitea";

/** `gitops.seeds` of a new site, without the node of Gitea. The README of the tree shows them. */
export const TEMPLATE_SEEDS = {
  cilium: { helmRelease: "kube-system/cilium" },
  openebs: { helmRelease: "openebs/openebs" },
  rookCeph: {
    helmReleases: [
      "rook-ceph/rook-ceph",
      "rook-ceph/ceph-csi-drivers",
      "rook-ceph/rook-ceph-cluster",
    ],
  },
  gitea: {
    chart: { repository: "https://dl.gitea.com/charts", name: "gitea", version: "12.6.0" },
    // The chart's own version has a critical flaw.
    values: { image: { tag: GITEA_IMAGE_TAG } },
  },
};

/**
 * The SHA-256 of each file, by which `init` tells an older template from an edit of the user.
 * When you change a file, move its `current` hash to `earlier`.
 */
export const TEMPLATE_FILE_HASHES: Record<string, { current: string; earlier?: string[] }> = {
  "apps/hello.yaml": {
    current: "ec625cc18a3ceed55bef6f1f453dfc6480e299d98b1b5c530b0d52ec9da8e40e",
  },
  "apps/kustomization.yaml": {
    current: "9624b591132eb5dbc1491767cf2a5a488f8f8f2084eb4fc8ac765d28bff2ea8c",
    earlier: ["f96545f68077dd427a22169f8beb34da1ffbe7f23973bd938b0229f9c93b04f3"],
  },
  "clusters/prod/apps.yaml": {
    current: "6439856a419f36d5ee920bb531b07b323d2592b763a2bb642d12dc921abcc34c",
  },
  "clusters/prod/infrastructure.yaml": {
    current: "444ea190b5fd70baff01d4dc945fb813896a1b06992e9dc0ff9a2edfc093626e",
  },
  "infrastructure/cilium.yaml": {
    current: "8254cff54e2f2b72568e4b4080b65e1c8bfe7aa8f53ae2f11c5a2e5875ab2738",
    earlier: [
      "bbf71595c9e77eb6eb6131d7b7ed7153d821b50ea76d20f0196e9fed7947d730",
      "3f52cc2f3c91e6bf1924fb777ced19354ac8f1d24f33350ff7bd7e5a0bd3504c",
      "bb7bb9651a1e713ddf6ada5cfe992ce4bc04c5dbc934348e450b6944331c8b52",
    ],
  },
  "infrastructure/kustomization.yaml": {
    current: "642f68b39664df81b6b59c26d11c86fc0dbb47adaa3e6ecf98bdd140e13fd5f5",
    earlier: ["76886f5248c3243759bbd61d67af22ff828ed148b59299409840701e56ae9f85"],
  },
  "infrastructure/load-balancer.yaml": {
    current: "d4e7c671390b3cf9e3dbf2f431c3fd40c6c5d3c2520a9660e4206bce38af1aec",
  },
  "infrastructure/openebs.yaml": {
    current: "60ff29fb3014ea7ce4e61b08b46e93d832b0c97449925d6adc13424e522d5689",
    earlier: ["15389a75b7f789e56118f66416a98c67823df3aa626b50f464522752e438aca6"],
  },
  "infrastructure/rook-ceph.yaml": {
    current: "d344b6518e418e5dafbac1366300f57a27d262f3f9529081ca5f2d30ddd15e57",
    earlier: [
      "f8079a5ade2c9f6d2e103550d63968bdc45c5b7e74a04a8b4208ba0911b4f136",
      "27e2b13633db6c1ffc60df5c3d4212a7529e0dfd78dbdbd1805813ab9976e436",
      "fdca9ca63ab20ac2bf70975db5fb40b54251a14d33b0bc7dcb904eb70c8562b0",
    ],
  },
};
