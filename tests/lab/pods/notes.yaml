# Two further claims for the drill: one on the worker that survives, and one without backups.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: notes, namespace: shop }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: cache, namespace: shop, annotations: { k8up.io/backup: "false" } }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: notes, namespace: shop }
spec:
  selector: { matchLabels: { app: notes } }
  template:
    metadata: { labels: { app: notes } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw1 }
      terminationGracePeriodSeconds: 1
      volumes: [{ name: data, persistentVolumeClaim: { claimName: notes } }]
      containers:
        - name: notes
          image: busybox:1
          command: [sleep, infinity]
          volumeMounts: [{ name: data, mountPath: /data }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: cache, namespace: shop }
spec:
  selector: { matchLabels: { app: cache } }
  template:
    metadata: { labels: { app: cache } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw2 }
      terminationGracePeriodSeconds: 1
      volumes: [{ name: data, persistentVolumeClaim: { claimName: cache } }]
      containers:
        - name: cache
          image: busybox:1
          command: [sleep, infinity]
          volumeMounts: [{ name: data, mountPath: /data }]
