# gitops/apps/wiki.yaml
#
# A service of Docker Compose with one port and one volume. Replace each `wiki` with your name.
apiVersion: apps/v1
kind: Deployment
metadata: { name: wiki, namespace: default }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: wiki } }
  template:
    metadata: { labels: { app: wiki } }
    spec:
      containers:
        - name: app
          image: registry.example.org/wiki:2
          env: [{ name: TZ, value: UTC }]
          volumeMounts: [{ name: data, mountPath: /app/data }]
      volumes: [{ name: data, persistentVolumeClaim: { claimName: wiki } }]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: wiki, namespace: default }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: v1
kind: Service
metadata: { name: wiki, namespace: default }
spec:
  type: LoadBalancer
  selector: { app: wiki }
  ports: [{ port: 80, targetPort: 8080 }]
