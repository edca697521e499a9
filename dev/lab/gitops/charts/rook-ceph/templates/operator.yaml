apiVersion: v1
kind: ConfigMap
metadata:
  name: rook-ceph-operator-config
  namespace: {{ .Release.Namespace }}
data:
  ROOK_CSI_KUBELET_DIR_PATH: {{ .Values.csi.kubeletDirPath | quote }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rook-ceph-system
  namespace: {{ .Release.Namespace }}
  labels:
    operator: rook
    storage-backend: ceph
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rook-ceph-global
rules:
  - apiGroups: [ceph.rook.io, csi.ceph.io]
    resources: ["*"]
    verbs: ["*"]
  - apiGroups: ["", storage.k8s.io]
    resources: [nodes, persistentvolumeclaims, storageclasses]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [create, delete, list, watch]
  - apiGroups: [apps]
    resources: [daemonsets, deployments]
    verbs: ["*"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rook-ceph-global
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rook-ceph-global
subjects:
  - kind: ServiceAccount
    name: rook-ceph-system
    namespace: {{ .Release.Namespace }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rook-ceph-operator
  namespace: {{ .Release.Namespace }}
  labels:
    operator: rook
    storage-backend: ceph
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app: rook-ceph-operator
  template:
    metadata:
      labels:
        app: rook-ceph-operator
    spec:
      serviceAccountName: rook-ceph-system
      containers:
        - name: rook-ceph-operator
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
          args: [ceph, operator]
          env:
            {{- if semverCompare "<1.20.0-0" .Chart.Version }}
            - name: ROOK_USE_CSI_OPERATOR
              value: "true"
            {{- end }}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
