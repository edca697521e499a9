{{- range .Values.drivers }}
{{- if .enabled }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .name | replace "." "-" }}-nodeplugin-sa
  namespace: {{ $.Release.Namespace }}
---
apiVersion: csi.ceph.io/v1
kind: Driver
metadata:
  name: {{ .name }}
  namespace: {{ $.Release.Namespace }}
spec: {}
{{- end }}
{{- end }}
