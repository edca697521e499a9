# gitops/apps/home-assistant.yaml
#
# Home Assistant in the network of the worker kw1. Its ports are open to your LAN, and no
# NetworkPolicy applies to it. It is down whenever kw1 is.
apiVersion: apps/v1
kind: Deployment
metadata: { name: home-assistant, namespace: default }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: home-assistant } }
  template:
    metadata: { labels: { app: home-assistant } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw1 }
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet # so that it still resolves the names of Services
      containers:
        - name: app
          image: ghcr.io/home-assistant/home-assistant:2026.11.0
          volumeMounts: [{ name: config, mountPath: /config }]
      volumes: [{ name: config, persistentVolumeClaim: { claimName: home-assistant } }]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: home-assistant, namespace: default }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 5Gi } }
