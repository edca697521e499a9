# gitops/infrastructure/envoy-gateway.yaml
#
# Envoy Gateway, the ingress.
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: { name: envoy, namespace: flux-system }
spec: { type: oci, url: "oci://docker.io/envoyproxy" }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: envoy-gateway
  namespace: flux-system
spec:
  interval: 10m
  targetNamespace: envoy-gateway-system
  install: { createNamespace: true }
  upgrade: { crds: CreateReplace } # otherwise, an upgrade keeps the old CRDs
  chart:
    spec:
      chart: gateway-helm
      version: v1.10.0
      sourceRef: { kind: HelmRepository, name: envoy }
