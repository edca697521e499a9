# The wrapper of restic reads the volume of each PVC, and annotates its own pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: restic-wrapper
rules:
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get] }
  - { apiGroups: [""], resources: [pods], verbs: [get, list, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: restic-wrapper
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: restic-wrapper }
subjects:
  - { kind: ServiceAccount, name: pod-executor }
