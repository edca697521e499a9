# A first app. To remove it, delete this file and its line in kustomization.yaml.
apiVersion: v1
kind: Namespace
metadata:
  name: hello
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
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: hello
          image: docker.io/traefik/whoami:v1.11.0
          args: [--port=8080, --name=hello]
          ports:
            - name: http
              containerPort: 8080
          readinessProbe:
            httpGet:
              path: /health
              port: http
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
# `cluster.loadBalancer` of the site gives the settings HELLO_IP and SERVICE_TYPE. Without that key,
# the app answers on the node port of each worker.
apiVersion: v1
kind: Service
metadata:
  name: hello
  namespace: hello
  annotations:
    lbipam.cilium.io/ips: ${HELLO_IP:=""}
    # `pulumi up` ends with the command that reaches this Service.
    pulumi-microvm/curl: enabled
spec:
  type: ${SERVICE_TYPE:=NodePort}
  selector:
    app: hello
  ports:
    - name: http
      port: 80
      targetPort: http
      nodePort: 30080
