{{- $groups := dict "CephCluster" "ceph.rook.io" "CephBlockPool" "ceph.rook.io" "Driver" "csi.ceph.io" }}
{{- range $kind, $group := $groups }}
{{- $plural := printf "%ss" (lower $kind) }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ $plural }}.{{ $group }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: {{ $group }}
  scope: Namespaced
  names:
    kind: {{ $kind }}
    listKind: {{ $kind }}List
    plural: {{ $plural }}
    singular: {{ $kind | lower }}
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      schema:
        openAPIV3Schema:
          type: object
          required: [metadata, spec]
          properties:
            apiVersion: { type: string }
            kind: { type: string }
            metadata: { type: object }
            spec:
              type: object
              x-kubernetes-preserve-unknown-fields: true
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
{{- end }}
