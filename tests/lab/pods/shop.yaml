# The app of the drill. It is not root, and has two claims. /add/ITEM stores a row in SQLite, and a
# file with random bytes in each claim. Each request returns all rows. The database stays open, so
# its rows are in the write-ahead log during a backup.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data, namespace: shop }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Mi } } }
---
# Its name begins with that of the other claim.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data-archive, namespace: shop }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Mi } } }
---
apiVersion: v1
kind: Service
metadata: { name: shop, namespace: shop }
spec: { type: NodePort, selector: { app: shop }, ports: [{ port: 8080, nodePort: 30081 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop, namespace: shop }
spec:
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw2 }
      securityContext: { runAsUser: 1000, runAsGroup: 1000 }
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data } }
        - { name: archive, persistentVolumeClaim: { claimName: data-archive } }
      containers:
        - name: shop
          image: python:3
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: archive, mountPath: /archive }
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2 }
          command: [python3, -c]
          args:
            - |
              import os, pathlib, signal, sqlite3, wsgiref.simple_server

              signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
              os.umask(0o077)
              database = sqlite3.connect("/data/shop.db", autocommit=True)
              database.execute("pragma journal_mode = wal")
              database.execute("create table if not exists orders (item text unique)")

              def add(item: str) -> None:
                  database.execute("insert or ignore into orders values (?)", [item])
                  for claim in ["/data", "/archive"]:
                      pathlib.Path(claim, "files").mkdir(exist_ok=True)
                      pathlib.Path(claim, "files", item).write_bytes(os.urandom(200_000))

              def answer(request: dict, respond) -> list[bytes]:
                  if item := request["PATH_INFO"].partition("/add/")[2]:
                      add(item)
                  respond("200 OK", [])
                  rows = database.execute("select item from orders order by rowid")
                  return [" ".join(item for (item,) in rows).encode()]

              wsgiref.simple_server.make_server("", 8080, answer).serve_forever()
