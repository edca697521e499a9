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
