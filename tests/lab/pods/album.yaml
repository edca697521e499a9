# An app in two pods: PostgreSQL, and a client with a PVC of its own. The client writes a file, and
# then its row, all the time. So a row without its file shows that the PVCs are of two moments.
apiVersion: v1
kind: Namespace
metadata: { name: album }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: db, namespace: album }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 256Mi } } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: uploads, namespace: album }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 64Mi } } }
---
apiVersion: v1
kind: Service
metadata: { name: db, namespace: album }
spec: { selector: { app: db }, ports: [{ port: 5432 }] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: scripts, namespace: album }
data:
  serve: |
    set -e
    if [ ! -e /data/pg ]; then
      initdb --no-sync --wal-segsize=1 --locale=C --auth=trust -D /data/pg
      echo 'host all all all trust' >>/data/pg/pg_hba.conf
    fi
    rm -f /data/pg/postmaster.pid
    trap 'pg_ctl stop --mode=fast -D /data/pg; exit' TERM
    pg_ctl start -D /data/pg -o '-h 0.0.0.0 -k /tmp -c shared_buffers=16MB'
    psql -h /tmp -c 'create table if not exists photos (name text primary key)'
    sleep infinity &
    wait
  add: |
    #!/bin/sh -e
    echo "$1" >"/uploads/$1"
    psql -qc "insert into photos values ('$1')"
  write: |
    trap exit TERM
    while sleep 0.1; do /scripts/add "$(cat /proc/sys/kernel/random/uuid)" 2>/dev/null; done
  # Prints each row, and marks one that lacks its file.
  list: |
    #!/bin/sh -e
    rows=$(psql -Atc 'select name from photos')
    for row in $rows; do [ -s "/uploads/$row" ] && echo "$row" || echo "WITHOUT-FILE-$row"; done
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: db, namespace: album }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw2 }
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: db } }
        - { name: scripts, configMap: { name: scripts, defaultMode: 493 } }
      containers:
        - name: db
          image: postgres:17
          command: [sh, /scripts/serve]
          env: [{ name: PGDATABASE, value: postgres }]
          readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }, { name: scripts, mountPath: /scripts }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: album }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw2 }
      terminationGracePeriodSeconds: 5
      volumes:
        - { name: uploads, persistentVolumeClaim: { claimName: uploads } }
        - { name: scripts, configMap: { name: scripts, defaultMode: 493 } }
      containers:
        - name: web
          image: postgres:17
          command: [sh, /scripts/write]
          env:
            - { name: PGHOST, value: db }
            - { name: PGDATABASE, value: postgres }
            - { name: PGCONNECT_TIMEOUT, value: "2" }
          volumeMounts:
            - { name: uploads, mountPath: /uploads }
            - { name: scripts, mountPath: /scripts }
