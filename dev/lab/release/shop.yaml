# The app whose PVCs a recording backs up. One pod on each worker.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: notes, namespace: shop }
spec:
  storageClassName: openebs-hostpath
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Mi } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: orders, namespace: shop }
spec:
  storageClassName: openebs-hostpath
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Mi } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: photos, namespace: shop }
spec:
  storageClassName: openebs-hostpath
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Mi } }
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
      volumes:
        - { name: notes, persistentVolumeClaim: { claimName: notes } }
        - { name: orders, persistentVolumeClaim: { claimName: orders } }
      containers:
        - name: notes
          image: busybox:1
          command: [sleep, infinity]
          volumeMounts: [{ name: notes, mountPath: /notes }, { name: orders, mountPath: /orders }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: photos, namespace: shop }
spec:
  selector: { matchLabels: { app: photos } }
  template:
    metadata: { labels: { app: photos } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw2 }
      terminationGracePeriodSeconds: 1
      volumes: [{ name: photos, persistentVolumeClaim: { claimName: photos } }]
      containers:
        - name: photos
          image: busybox:1
          command: [sleep, infinity]
          volumeMounts: [{ name: photos, mountPath: /photos }]
