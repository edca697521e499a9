image:
  repository: docker.io/rook/ceph
  tag: v1.19.5
csi:
  kubeletDirPath: /var/lib/kubelet
