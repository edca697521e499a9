# An app of which the tree states neither the namespace nor the PVC. Its chart is rowsChart.yaml.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: wiki, namespace: flux-system }
spec:
  interval: 10m
  targetNamespace: wiki
  install: { createNamespace: true }
  chart:
    spec:
      chart: ./charts/wiki
      sourceRef: { kind: GitRepository, name: flux-system }
