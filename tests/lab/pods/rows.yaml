# Two apps on kw1 that keep rows in a file. The tree states neither PVC: a StatefulSet makes one, and
# the chart in rowsChart.yaml the other.
apiVersion: v1
kind: Namespace
metadata: { name: home }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: home }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw1 }
      terminationGracePeriodSeconds: 1
      containers:
        - name: db
          image: busybox:1
          command: [sleep, infinity]
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: wiki, namespace: home }
spec:
  interval: 10m
  chart:
    spec:
      chart: ./charts/wiki
      sourceRef: { kind: GitRepository, name: flux-system, namespace: flux-system }
