# A stand-in for K8up's chart, without its metrics, its hook and its roles for users.
# ../backups.ts adds crds/ and rbac/ of K8up's Go module.
apiVersion: v2
name: k8up
version: 4.9.0
