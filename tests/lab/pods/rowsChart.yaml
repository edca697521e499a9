# The only template of the chart that rows.yaml releases.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: wiki }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: wiki }
spec:
  selector: { matchLabels: { app: wiki } }
  template:
    metadata: { labels: { app: wiki } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw1 }
      terminationGracePeriodSeconds: 1
      volumes: [{ name: data, persistentVolumeClaim: { claimName: wiki } }]
      containers:
        - name: wiki
          image: busybox:1
          command: [sleep, infinity]
          volumeMounts: [{ name: data, mountPath: /data }]
