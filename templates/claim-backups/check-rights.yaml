apiVersion: v1
kind: ServiceAccount
metadata:
  name: backup-check
  namespace: k8up
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: backup-check
rules:
  - { apiGroups: [""], resources: [persistentvolumeclaims, nodes], verbs: [list] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list] }
  - { apiGroups: [etcd.k0sproject.io], resources: [etcdmembers], verbs: [get] }
  - { apiGroups: [""], resources: [namespaces], resourceNames: [kube-system], verbs: [get] }
  - { apiGroups: [k8up.io], resources: [schedules], verbs: [list] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: backup-check
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: backup-check }
subjects:
  - { kind: ServiceAccount, name: backup-check, namespace: k8up }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: backup-check
  namespace: k8up
rules:
  - { apiGroups: [""], resources: [secrets, configmaps], verbs: [get] }
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [backup-check-result]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: backup-check
  namespace: k8up
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: backup-check }
subjects:
  - { kind: ServiceAccount, name: backup-check, namespace: k8up }
