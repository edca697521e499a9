apiVersion: v1
kind: ServiceAccount
metadata:
  name: claim-backups-upkeep
  namespace: k8up
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: claim-backups-upkeep
rules:
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, patch] }
  - { apiGroups: [""], resources: [pods], verbs: [list, delete] }
  - { apiGroups: [batch], resources: [jobs], verbs: [get, list, patch] }
  - { apiGroups: [k8up.io], resources: [backups], verbs: [get, create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: claim-backups-upkeep
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: claim-backups-upkeep }
subjects:
  - { kind: ServiceAccount, name: claim-backups-upkeep, namespace: k8up }
---
# A pod holds this lease while it creates the repository.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: claim-backups-init
  namespace: k8up
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: claim-backups-init
  namespace: k8up
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [claim-backups-init]
    verbs: [get, patch]
