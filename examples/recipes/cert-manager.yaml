# gitops/infrastructure/cert-manager.yaml
#
# cert-manager, which gets certificates and renews them.
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: { name: jetstack, namespace: flux-system }
spec: { interval: 1h, url: "https://charts.jetstack.io" }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: cert-manager
  namespace: flux-system
spec:
  interval: 10m
  releaseName: cert-manager
  targetNamespace: cert-manager
  install: { createNamespace: true }
  chart:
    spec:
      chart: cert-manager
      version: v1.21.1
      sourceRef: { kind: HelmRepository, name: jetstack }
  values:
    crds: { enabled: true }
    dns01RecursiveNameservers: 1.1.1.1:53 # your router may answer for the domain itself
    dns01RecursiveNameserversOnly: true
