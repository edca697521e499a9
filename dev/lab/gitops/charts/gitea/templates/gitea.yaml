{{- if or (index .Values "valkey-cluster").enabled (index .Values "postgresql-ha").enabled }}
{{- fail "the lab's chart has neither valkey-cluster nor postgresql-ha: disable them" }}
{{- end }}
{{- $name := .Release.Name }}
{{- if .Values.persistence.enabled }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Values.persistence.claimName }}
  namespace: {{ .Release.Namespace }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.persistence.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .Values.persistence.size }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-http
  namespace: {{ .Release.Namespace }}
  labels: {{- include "gitea.labels" . | nindent 4 }}
spec:
  type: ClusterIP
  clusterIP: None
  ports:
    - { name: http, port: {{ .Values.service.http.port }}, targetPort: http }
  selector:
    app.kubernetes.io/name: gitea
    app.kubernetes.io/instance: {{ $name }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "gitea.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicaCount }}
  strategy:
    type: {{ .Values.strategy.type }}
  selector:
    matchLabels:
      app.kubernetes.io/name: gitea
      app.kubernetes.io/instance: {{ $name }}
  template:
    metadata:
      labels: {{- include "gitea.labels" . | nindent 8 }}
    spec:
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        - name: configure-gitea
          image: {{ include "gitea.image" . }}
          command: [/usr/sbinx/configure_gitea.sh]
          env:
            {{- if .Values.gitea.admin.existingSecret }}
            - name: GITEA_ADMIN_USERNAME
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.gitea.admin.existingSecret }}
                  key: username
            - name: GITEA_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.gitea.admin.existingSecret }}
                  key: password
            {{- end }}
            - name: GITEA_ADMIN_PASSWORD_MODE
              value: {{ .Values.gitea.admin.passwordMode }}
          volumeMounts:
            - { name: data, mountPath: /data }
      containers:
        - name: gitea
          image: {{ include "gitea.image" . }}
          ports:
            - { name: http, containerPort: 3000 }
          readinessProbe:
            tcpSocket: { port: http }
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
      volumes:
        - name: data
          {{- if .Values.persistence.enabled }}
          persistentVolumeClaim:
            claimName: {{ .Values.persistence.claimName }}
          {{- else }}
          emptyDir: {}
          {{- end }}
