{{- range .Values.drivers }}
{{- if .enabled }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .name | replace "." "-" }}-nodeplugin-sa
  namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
