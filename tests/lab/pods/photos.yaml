# The app of docs/apps.md#move-files-into-and-out-of-a-pvc. It is new, and not root.
apiVersion: v1
kind: Namespace
metadata: { name: photos }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: photos, namespace: photos }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: photos, namespace: photos }
spec:
  replicas: 0
  strategy: { type: Recreate }
  selector: { matchLabels: { app: photos } }
  template:
    metadata: { labels: { app: photos } }
    spec:
      securityContext: { runAsUser: 1000, runAsGroup: 1000 }
      terminationGracePeriodSeconds: 1
      volumes: [{ name: data, persistentVolumeClaim: { claimName: photos } }]
      containers:
        - name: photos
          image: busybox:1
          command: [sleep, infinity]
          volumeMounts: [{ name: data, mountPath: /data }]
