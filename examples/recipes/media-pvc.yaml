# gitops/apps/media.yaml
#
# The PVC for the export. To mount it, add these entries to a pod and to its container:
#   volumes: [{ name: media, persistentVolumeClaim: { claimName: media } }]
#   volumeMounts: [{ name: media, mountPath: /media }]
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: media
  namespace: default
  annotations: { k8up.io/backup: "false" } # otherwise, the whole export goes to your bucket
spec:
  storageClassName: ""
  volumeName: media
  accessModes: [ReadWriteMany]
  resources: { requests: { storage: 1Ti } }
