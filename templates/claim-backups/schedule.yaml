# Flux applies this directory in each namespace that has backups.
apiVersion: k8up.io/v1
kind: Schedule
metadata:
  name: claim-backups
spec:
  # `up` sets CLAIM_BACKUP_PATH to PROJECT.STACK. Keep it in the address: it gives each stack and
  # each copy its own repository.
  backend: {}
  # As another user, K8up skips the files that it cannot read, and still reports success.
  podSecurityContext:
    runAsUser: 0
  backup:
    schedule: "@daily-random"
    # A backup that cannot start fails after 12 hours.
    activeDeadlineSeconds: 43200
  prune:
    schedule: "@weekly-random"
    activeDeadlineSeconds: 43200
    retention:
      # Without it, a backup of an empty claim would displace the right one of the same day.
      keepLast: 30
      keepDaily: 30
      keepMonthly: 12
