{{- $image := .Values.image }}
{{- $repository := print $image.registry "/" $image.repository }}
{{- $k8up := .Values.k8up }}
{{- $forJobs := $k8up.backupImage }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  labels: &labels
    app.kubernetes.io/name: k8up
    app.kubernetes.io/instance: {{ .Release.Name }}
spec:
  replicas: {{ .Values.replicaCount }}
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: {{ .Release.Name }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- $placement := pick .Values "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- range $key, $value := $placement }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      containers:
        - name: k8up-operator
          image: {{ $repository }}:{{ $image.tag }}
          imagePullPolicy: {{ $image.pullPolicy }}
          args: [operator]
          securityContext: {{ toJson .Values.securityContext }}
          resources: {{ toJson .Values.resources }}
          env:
            - name: BACKUP_IMAGE
              value: {{ or $forJobs.repository $repository }}:{{ or $forJobs.tag $image.tag }}
            - { name: BACKUP_OPERATOR_NAMESPACE, value: {{ .Release.Namespace }} }
            - { name: BACKUP_ENABLE_LEADER_ELECTION, value: {{ quote $k8up.enableLeaderElection }} }
            - name: BACKUP_SKIP_WITHOUT_ANNOTATION
              value: {{ quote $k8up.skipWithoutAnnotation }}
            {{- if $k8up.timezone }}
            - { name: TZ, value: {{ $k8up.timezone }} }
            {{- end }}
            {{- range $k8up.envVars }}
            - {{ toJson . }}
            {{- end }}
