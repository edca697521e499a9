{{- $checksum := include (print .Template.BasePath "/config.yaml") . | sha256sum -}}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: cilium
  namespace: {{ .Release.Namespace }}
  labels:
    k8s-app: cilium
    app.kubernetes.io/part-of: cilium
    app.kubernetes.io/name: cilium-agent
spec:
  selector:
    matchLabels:
      k8s-app: cilium
  updateStrategy: {{- toYaml .Values.updateStrategy | nindent 4 }}
  template:
    metadata:
      {{- if .Values.rollOutCiliumPods }}
      annotations:
        cilium.io/cilium-configmap-checksum: {{ $checksum | quote }}
      {{- end }}
      labels:
        k8s-app: cilium
        app.kubernetes.io/name: cilium-agent
        app.kubernetes.io/part-of: cilium
    spec:
      serviceAccountName: cilium
      hostNetwork: true
      priorityClassName: system-node-critical
      tolerations:
        - operator: Exists
      containers:
        - name: cilium-agent
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
          command: [cilium-agent]
          args: [--config-dir=/tmp/cilium/config-map]
          env:
            - name: KUBERNETES_SERVICE_HOST
              value: {{ .Values.k8sServiceHost | quote }}
            - name: KUBERNETES_SERVICE_PORT
              value: {{ .Values.k8sServicePort | quote }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cilium-operator
  namespace: {{ .Release.Namespace }}
  labels:
    io.cilium/app: operator
    name: cilium-operator
    app.kubernetes.io/part-of: cilium
    app.kubernetes.io/name: cilium-operator
spec:
  replicas: {{ .Values.operator.replicas }}
  selector:
    matchLabels:
      io.cilium/app: operator
      name: cilium-operator
  template:
    metadata:
      {{- if .Values.operator.rollOutPods }}
      annotations:
        cilium.io/cilium-configmap-checksum: {{ $checksum | quote }}
      {{- end }}
      labels:
        io.cilium/app: operator
        name: cilium-operator
        app.kubernetes.io/part-of: cilium
        app.kubernetes.io/name: cilium-operator
    spec:
      serviceAccountName: cilium-operator
      priorityClassName: system-cluster-critical
      tolerations:
        - operator: Exists
      containers:
        - name: cilium-operator
          image: "quay.io/cilium/operator-generic:{{ .Values.image.tag }}"
          command: [cilium-operator-generic]
