# A Service with two replicas, and on each node a client that calls it twice a second.
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: { matchLabels: { app: web } }
      containers:
        - name: web
          image: lab.invalid/app:1
          readinessProbe: { httpGet: { port: 8080 }, timeoutSeconds: 10 }
          # Until all nodes have removed the pod from the Service.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: web }
spec:
  minAvailable: 1
  selector: { matchLabels: { app: web } }
---
apiVersion: v1
kind: Service
metadata:
  name: web
  annotations: { lbipam.cilium.io/ips: 198.18.0.200 }
spec:
  type: LoadBalancer
  selector: { app: web }
  ports: [{ port: 8080 }]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: client }
spec:
  selector: { matchLabels: { app: client } }
  template:
    metadata: { labels: { app: client } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: client
          image: lab.invalid/tools:1
          command: [bash, -c]
          args:
            - >-
              exec curl --silent --rate 2/s --max-time 5 --header 'Connection: close'
              --write-out '%{stderr}%{http_code}\n' "http://$WEB_SERVICE_HOST:8080/[1-999999]"
              >/dev/null 2>>/calls/statuses
          volumeMounts: [{ name: calls, mountPath: /calls }]
      volumes: [{ name: calls, hostPath: { path: /var/calls, type: DirectoryOrCreate } }]
