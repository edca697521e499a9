replicaCount: 1
image: { registry: ghcr.io, repository: k8up-io/k8up, tag: v2.15.0, pullPolicy: IfNotPresent }
k8up:
  backupImage: { repository: "", tag: "" }
  enableLeaderElection: true
  skipWithoutAnnotation: false
  timezone: ""
  envVars: []
podSecurityContext: {}
securityContext: {}
resources:
  requests: { cpu: 20m, memory: 128Mi }
  limits: { memory: 256Mi }
