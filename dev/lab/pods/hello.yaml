# The example app. It answers with its greeting, and counts the visits in its claim.
apiVersion: v1
kind: Namespace
metadata:
  name: hello
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: hello
  namespace: hello
data:
  region: ${REGION:=nowhere}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: visits
  namespace: hello
spec:
  storageClassName: openebs-hostpath
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Mi
---
apiVersion: v1
kind: Service
metadata:
  name: visits
  namespace: hello
spec:
  type: NodePort
  selector:
    app: hello
  ports:
    - { port: 80, targetPort: 8080, nodePort: 30080 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hello
  namespace: hello
spec:
  replicas: 1
  selector:
    matchLabels:
      app: hello
  template:
    metadata:
      labels:
        app: hello
    spec:
      nodeSelector:
        kubernetes.io/hostname: kw2
      containers:
        - name: hello
          image: registry.example.org/hello:1.0.0
          env:
            - name: GREETING
              value: Hello from the lab!
          readinessProbe:
            tcpSocket: { port: 8080 }
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: visits }
