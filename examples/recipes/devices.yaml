# gitops/apps/devices.yaml
#
# A pod with a USB stick and a GPU of the worker kw1. Keep the lines of the device that you have.
# For your own app, copy `nodeSelector`, `securityContext`, `volumeMounts` and `volumes`.
#
# Some sticks appear as /dev/ttyACM0. This command shows the name:
#   npx pulumi-microvm ssh kw1 ls -l /dev/serial/by-id
apiVersion: apps/v1
kind: Deployment
metadata: { name: devices, namespace: default }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: devices } }
  template:
    metadata: { labels: { app: devices } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw1 }
      containers:
        - name: app
          image: docker.io/library/busybox:1.37
          command: [sh, -c, "ls -l /dev/ttyUSB0 /dev/dri; exec sleep 86400"]
          securityContext: { privileged: true } # a mount alone does not allow the access
          volumeMounts: [{ name: usb, mountPath: /dev/ttyUSB0 }, { name: gpu, mountPath: /dev/dri }]
      volumes:
        - { name: usb, hostPath: { path: /dev/ttyUSB0, type: CharDevice } }
        - { name: gpu, hostPath: { path: /dev/dri, type: Directory } }
