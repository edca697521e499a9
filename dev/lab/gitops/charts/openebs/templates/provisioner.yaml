{{- $local := index .Values "localpv-provisioner" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-localpv-provisioner
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-localpv-provisioner
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [persistentvolumes, persistentvolumeclaims, events]
    verbs: ["*"]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Name }}-localpv-provisioner
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ .Release.Name }}-localpv-provisioner
subjects:
  - kind: ServiceAccount
    name: {{ .Release.Name }}-localpv-provisioner
    namespace: {{ .Release.Namespace }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-localpv-provisioner
  namespace: {{ .Release.Namespace }}
  labels: &labels
    app: localpv-provisioner
    release: {{ .Release.Name }}
    component: localpv-provisioner
    openebs.io/component-name: openebs-localpv-provisioner
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app: localpv-provisioner
      release: {{ .Release.Name }}
      component: localpv-provisioner
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: {{ .Release.Name }}-localpv-provisioner
      containers:
        - name: {{ .Release.Name }}-localpv-provisioner
          image: "docker.io/openebs/provisioner-localpv:{{ $local.localpv.image.tag }}"
          env:
            - name: OPENEBS_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ $local.hostpathClass.name }}
  annotations:
    openebs.io/cas-type: local
    cas.openebs.io/config: |
      - name: StorageType
        value: "hostpath"
      - name: BasePath
        value: {{ $local.hostpathClass.basePath | quote }}
    {{- if $local.hostpathClass.isDefaultClass }}
    storageclass.kubernetes.io/is-default-class: "true"
    {{- end }}
provisioner: openebs.io/local
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
{{- range $name, $part := dict "loki" .Values.loki "alloy" .Values.alloy }}
{{- if $part.enabled }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  namespace: {{ $.Release.Namespace }}
spec:
  serviceName: {{ $.Release.Name }}-{{ $name }}
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}
    spec:
      containers:
        - name: {{ $name }}
          image: "grafana/{{ $name }}:lab"
{{- end }}
{{- end }}
