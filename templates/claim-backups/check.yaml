# Checks the backups in the bucket, and then calls your URL. Its script is in generated.yaml.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup-check
  namespace: k8up
spec:
  schedule: "17 5 * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      # It ends before the next one begins.
      activeDeadlineSeconds: 82800
      backoffLimit: 0
      template:
        metadata:
          labels: { app.kubernetes.io/name: backup-check }
        spec:
          serviceAccountName: backup-check
          restartPolicy: Never
          securityContext:
            runAsUser: 65532
            runAsNonRoot: true
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: check
              image: ghcr.io/k8up-io/k8up:v2.15.0
              command: [/bin/bash, /check/check.sh]
              env:
                - { name: HOME, value: /tmp }
                # After so many checks, all data has been read back once. Raise it, up to 256, if
                # your bucket charges for downloads.
                - { name: READ_DAYS, value: "28" }
                # How long the bucket may take for its first answer.
                - { name: OPEN_SECONDS, value: "120" }
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: script, mountPath: /check }
          volumes:
            - name: script
              configMap: { name: backup-check }
