image:
  registry: docker.gitea.com
  repository: gitea
  tag: 1.26.1
  rootless: true
replicaCount: 1
strategy:
  type: RollingUpdate
nodeSelector: {}
persistence:
  enabled: true
  claimName: gitea-shared-storage
  size: 10Gi
  storageClass: null
gitea:
  admin:
    existingSecret: ""
    username: gitea_admin
    passwordMode: keepUpdated
service:
  http:
    port: 3000
valkey-cluster: { enabled: true }
postgresql-ha: { enabled: true }
