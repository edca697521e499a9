# Flux applies this directory in each namespace that has backups. After an edit, run
# `pulumi-microvm backup setup`: it passes the bucket and the times on to the daily check, and
# gives each job the volume restic-wrapper.
apiVersion: k8up.io/v1
kind: Schedule
metadata:
  name: claim-backups
spec:
  # `up` sets CLAIM_BACKUP_PATH to PROJECT.STACK. Keep it in the address: it gives each stack and
  # each temporary cluster its own repository.
  backend: {}
  # Only root can read every file.
  podSecurityContext:
    runAsUser: 0
  backup:
    schedule: "@daily-random"
    # 30 days, because a first backup can take many.
    activeDeadlineSeconds: 2592000
  # Also for the cluster's backups. Remove it if the bucket is append-only.
  prune:
    schedule: "@weekly-random"
    activeDeadlineSeconds: 43200
    retention:
      # Without it, a backup of an empty PVC would displace the right one of the same day.
      keepLast: 30
      keepDaily: 30
      keepMonthly: 12
