# A monitor and an OSD with the labels, priorities and namespaces that Rook gives them.
apiVersion: v1
kind: ConfigMap
metadata: { name: ceph }
data:
  ceph.conf: |
    [global]
    fsid = 7c1e5a52-3b0d-4e57-9a41-0d6f2b8c9e13
    mon host = v2:198.19.128.100:3300
    auth cluster required = none
    auth service required = none
    auth client required = none
    ms bind msgr1 = false
    osd pool default size = 1
    osd op queue = wpq
    osd fast shutdown timeout = 0
    mon data = /data/mon
    osd data = /data/osd
    run dir = /tmp
  # Passes SIGTERM on, as Rook's script for an OSD does. Records the exit code of the daemon, and
  # the time of the signal.
  run: |
    record=/data/$1-$(cat /proc/sys/kernel/random/boot_id)
    trap 'signalled=$EPOCHSECONDS; kill -TERM $daemon' TERM
    CEPH_USE_RANDOM_NONCE=true "$@" &
    daemon=$!
    # The signal interrupts the first wait.
    wait $daemon
    wait $daemon
    code=$?
    echo "$code $signalled" >"$record"
    exit $code
  mon: |
    set -- --id a --public-addr v2:198.19.128.100:3300
    [ -e /data/mon ] || ceph-mon "$@" --mkfs
    exec bash /etc/ceph/run ceph-mon "$@" -d --public-bind-addr "$POD_IP"
  osd: |
    if [ ! -e /data/osd/ready ]; then
      uuid=0b7d4f6e-52c1-4a38-8e9d-6a1f3c5b7e20
      mkdir -p /data/osd
      ln -sfn /dev/disk/by-label/kq1-osd /data/osd/block
      ceph osd new $uuid
      ceph osd pool create volumes 1
      ceph-osd --id 0 --no-mon-config --mkfs --osd-uuid $uuid
    fi
    exec bash /etc/ceph/run ceph-osd --id 0 --no-mon-config -d --public-addr "$POD_IP" \
      --crush-location "root=default host=kq1"
---
apiVersion: v1
kind: Service
metadata: { name: mon }
spec:
  clusterIP: 198.19.128.100
  selector: { app: rook-ceph-mon }
  ports: [{ port: 3300 }]
---
apiVersion: v1
kind: List
items:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: mon }
    spec:
      selector: { matchLabels: { app: rook-ceph-mon } }
      template:
        metadata: { labels: { app: rook-ceph-mon } }
        spec: &daemon
          nodeSelector: { kubernetes.io/hostname: kq1 }
          priorityClassName: system-node-critical
          shareProcessNamespace: true
          containers:
            - &container
              name: daemon
              image: lab.invalid/tools:1
              command: [bash, -e, /etc/ceph/mon]
              env: [{ name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }]
              securityContext: { privileged: true }
              startupProbe: { tcpSocket: { port: 3300 }, periodSeconds: 3, failureThreshold: 200 }
              volumeMounts:
                - { name: settings, mountPath: /etc/ceph }
                - { name: data, mountPath: /data }
                - { name: disks, mountPath: /dev/disk }
          volumes:
            - { name: settings, configMap: { name: ceph } }
            - { name: data, hostPath: { path: /var/lib/rook, type: DirectoryOrCreate } }
            - { name: disks, hostPath: { path: /dev/disk } }
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: osd }
    spec:
      selector: { matchLabels: { app: rook-ceph-osd } }
      template:
        metadata: { labels: { app: rook-ceph-osd } }
        spec:
          <<: *daemon
          containers:
            - <<: *container
              command: [bash, -e, /etc/ceph/osd]
              startupProbe: { tcpSocket: { port: 6800 }, periodSeconds: 3, failureThreshold: 200 }
