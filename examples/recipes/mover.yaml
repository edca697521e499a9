# gitops/apps/mover.yaml
#
# A helper that only mounts the PVC `photos`, so that you can copy files. It runs as root, so the
# namespace must not have the Pod Security level `restricted`.
apiVersion: apps/v1
kind: Deployment
metadata: { name: mover, namespace: photos }
spec:
  selector: { matchLabels: { app: mover } }
  template:
    metadata: { labels: { app: mover } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw2 } # remove this line if the PVC has a volume
      terminationGracePeriodSeconds: 1
      containers:
        - name: mover
          image: docker.io/library/debian:13-slim # BusyBox's tar loses the owners of links
          command: [sleep, infinity]
          volumeMounts: [{ name: data, mountPath: /data }]
      volumes: [{ name: data, persistentVolumeClaim: { claimName: photos } }]
