# gitops/apps/gateway.yaml
#
# A certificate, a gateway, and the route of the app `files`. Replace home.example.org.
#
# For a DNS provider other than Cloudflare, change the solver:
# https://cert-manager.io/docs/configuration/acme/dns01/
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: letsencrypt, namespace: default }
spec:
  acme:
    server: https://acme-v02.api.letsencrypt.org/directory
    privateKeySecretRef: { name: letsencrypt-account }
    solvers: [{ dns01: { cloudflare: { apiTokenSecretRef: { name: dns, key: token } } } }]
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: home, namespace: default }
spec:
  dnsNames: ["*.home.example.org"]
  secretName: home-tls
  issuerRef: { name: letsencrypt }
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: envoy }
spec: { controllerName: gateway.envoyproxy.io/gatewayclass-controller }
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata: { name: lan, namespace: default }
spec:
  provider:
    type: Kubernetes
    kubernetes: # Cilium may announce the address from any worker
      envoyService: { externalTrafficPolicy: Cluster }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: lan, namespace: default }
spec:
  gatewayClassName: envoy
  infrastructure:
    annotations: { lbipam.cilium.io/ips: "${INGRESS_IP}" }
    parametersRef: { group: gateway.envoyproxy.io, kind: EnvoyProxy, name: lan }
  listeners:
    - name: https
      protocol: HTTPS
      port: 443
      tls: { certificateRefs: [{ name: home-tls }] }
      allowedRoutes: { namespaces: { from: All } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: files, namespace: default }
spec:
  parentRefs: [{ name: lan, namespace: default }]
  hostnames: [files.home.example.org]
  rules: [{ backendRefs: [{ name: files, port: 80 }] }]
