# An app that counts its visits in a local volume of kw2, and one without data on kw1.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: visits
  # As OpenEBS makes it. Without a provisioner, a directory that exists does not prove its data.
  annotations: { pv.kubernetes.io/provisioned-by: openebs.io/local }
spec:
  accessModes: [ReadWriteOnce]
  capacity: { storage: 1Mi }
  local: { path: /var/openebs/local/visits }
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [kw2] }]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: visits }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: counter }
spec:
  selector: { matchLabels: { app: counter } }
  template:
    metadata: { labels: { app: counter } }
    spec:
      # So the test reaches it without the API.
      hostNetwork: true
      volumes: [{ name: data, persistentVolumeClaim: { claimName: visits } }]
      containers:
        - name: counter
          image: lab.invalid/tools:1
          command: [/pod, hello]
          volumeMounts: [{ name: data, mountPath: /data }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      nodeSelector: { kubernetes.io/hostname: kw1 }
      containers: [{ name: web, image: "lab.invalid/app:1" }]
