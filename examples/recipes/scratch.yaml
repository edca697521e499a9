# gitops/infrastructure/scratch.yaml
#
# For the PVCs of CI jobs. They get no backup, and their data is erased when they are deleted.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: pulumi-microvm-scratch
  annotations:
    openebs.io/cas-type: local
    cas.openebs.io/config: |
      - { name: StorageType, value: hostpath }
      - { name: BasePath, value: /var/openebs/local }
provisioner: openebs.io/local
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
