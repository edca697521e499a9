# Writes numbered lines to a volume of Ceph. Like a database, it needs time to end, logs more than
# its pipes hold, and then writes once more.
apiVersion: apps/v1
kind: Deployment
metadata: { name: writer }
spec:
  selector: { matchLabels: { app: writer } }
  template:
    metadata: { labels: { app: writer } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kq1 }
      terminationGracePeriodSeconds: 50
      containers:
        - name: writer
          image: lab.invalid/tools:1
          command: [bash, -ec]
          args:
            - |
              file=/volume/$(cat /proc/sys/kernel/random/boot_id)
              write() { echo "$1" >>"$file"; sync "$file"; }
              log() { printf '%01000d\n' {1..400}; }
              trap 'log; sleep 20; write last; exit' TERM
              for ((line = 1; ; line++)); do write $line; sleep 2 & wait; done
          volumeMounts: [{ name: volume, mountPath: /volume }]
      volumes:
        - name: volume
          flexVolume:
            driver: lab/rbd
            options: { monitor: "198.19.128.100:3300", pool: volumes, image: lines }
