# The API servers log who drains a node or deletes an object. Tests count it: tests/lab/audit.ts
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  # Everything that the provider deletes.
  - level: Metadata
    users: [pulumi-microvm]
    verbs: [delete, deletecollection]
  - level: Metadata
    verbs: [delete, deletecollection]
    resources:
      - group: ""
        resources: [nodes, pods, secrets]
      - group: etcd.k0sproject.io
      - group: autopilot.k0sproject.io
  # Only the body of a patch tells a cordon from an annotation.
  - level: Request
    verbs: [patch]
    resources:
      - group: ""
        resources: [nodes]
  - level: Metadata
    verbs: [create, update, patch]
    resources:
      - group: ""
        resources: [nodes, pods/eviction]
      - group: etcd.k0sproject.io
        resources: [etcdmembers]
  - level: None
