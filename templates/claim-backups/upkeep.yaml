# Keeps the backups going after a PVC is deleted. Its script is in generated.yaml.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: claim-backups-upkeep
  namespace: k8up
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      activeDeadlineSeconds: 600
      backoffLimit: 0
      template:
        spec:
          serviceAccountName: claim-backups-upkeep
          restartPolicy: Never
          securityContext:
            runAsUser: 65532
            runAsNonRoot: true
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: upkeep
              # Any image with bash, kubectl and jq will do.
              image: ghcr.io/k8up-io/k8up:v2.15.0
              command: [/bin/bash, /upkeep/upkeep.sh]
              env:
                - { name: HOME, value: /tmp }
                # How long a backup may wait for its node, its volumes and its image.
                - { name: START_SECONDS, value: "3600" }
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: script, mountPath: /upkeep }
          volumes:
            - name: script
              configMap: { name: claim-backups-upkeep }
