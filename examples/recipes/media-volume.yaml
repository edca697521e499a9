# gitops/infrastructure/media.yaml
#
# An export of a NAS. It is among the add-ons of the stack, so that no other stack gets it.
#
# Do not add `fsType`. Together with ReadWriteOnce, it lets the kubelet give all files of the export
# to the `fsGroup` of a pod, and change their modes.
apiVersion: v1
kind: PersistentVolume
metadata: { name: media }
spec:
  capacity: { storage: 1Ti } # not enforced
  accessModes: [ReadWriteMany]
  persistentVolumeReclaimPolicy: Retain
  mountOptions: [nfsvers=4.1]
  csi:
    driver: nfs.csi.k8s.io
    volumeHandle: 192.0.2.5#volume1/media# # unique in the cluster
    volumeAttributes: { server: 192.0.2.5, share: /volume1/media }
