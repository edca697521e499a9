apiVersion: ceph.rook.io/v1
kind: CephCluster
metadata:
  name: {{ default .Release.Namespace .Values.clusterName }}
  namespace: {{ .Release.Namespace }}
spec: {{- toYaml .Values.cephClusterSpec | nindent 2 }}
{{- range .Values.cephBlockPools }}
---
apiVersion: ceph.rook.io/v1
kind: CephBlockPool
metadata:
  name: {{ .name }}
  namespace: {{ $.Release.Namespace }}
spec: {{- toYaml .spec | nindent 2 }}
{{- if .storageClass.enabled }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ .storageClass.name }}
  annotations:
    storageclass.kubernetes.io/is-default-class: "{{ default false .storageClass.isDefault }}"
provisioner: {{ $.Values.operatorNamespace }}.rbd.csi.ceph.com
parameters:
  clusterID: {{ $.Release.Namespace }}
  pool: {{ .name }}
reclaimPolicy: Delete
allowVolumeExpansion: true
{{- end }}
{{- end }}
