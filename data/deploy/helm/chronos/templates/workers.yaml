{{- if (.Values.workers).enabled }}
{{- $name := printf "%s-workers" (include "chronos.name" .) }}
{{- $workers := .Values.workers }}
{{- $grace := int ($workers.terminationGracePeriodSeconds | default 360) }}
{{- $hasCa := and .Values.tls.secret .Values.tls.ca }}
{{- $key := required "workers.keySecret must name a Secret with a worker's API key; see docs/getting-started/install.md" $workers.keySecret }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
spec:
  {{- if not $workers.autoscaled }}
  replicas: {{ dig "replicas" 1 $workers }}
  {{- end }}
  selector:
    matchLabels: {{- include "chronos.selector" . | nindent 6 }}
      app.kubernetes.io/component: worker
  template:
    metadata: {{- include "chronos.podMetadata" (list . "worker" $workers dict) | nindent 6 }}
    spec:
      {{- include "chronos.podSpec" (list . $workers) | nindent 6 }}
      terminationGracePeriodSeconds: {{ $grace }}
      containers:
        - name: worker
          {{- with $workers.image }}
          image: {{ quote . }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          {{- else }}
          {{- include "chronos.image" . | nindent 10 }}
          {{- end }}
          args:
            - worker
            - --node={{ include "chronos.url" . }}
            - --commands=host
            - --data-dir=/var/lib/chronos/worker
            - --concurrency={{ $workers.concurrency | default 16 }}
            - --grace={{ sub $grace 20 }}s  # leaves time to return unfinished runs
            {{- range $label, $value := $workers.labels | default (dict "pool" "default") }}
            - {{ printf "--labels=%s=%s" $label $value | quote }}
            {{- end }}
          env:
            - {name: CHRONOS_API_KEY_FILE, value: /run/secrets/chronos/key}
            {{- if $hasCa }}
            - {name: CHRONOS_CA_FILE, value: /run/secrets/tls/ca.crt}
            {{- end }}
            {{- with $workers.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          envFrom: {{ $workers.envFrom | default list | toJson }}
          resources: {{ $workers.resources | default dict | toJson }}
          securityContext: {{- include "chronos.security" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/chronos}
            - {name: key, mountPath: /run/secrets/chronos, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if $hasCa }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
            {{- with $workers.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: data, emptyDir: {}}
        - {name: key, secret: {secretName: {{ $key }}, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
        {{- if $hasCa }}
        # Only the CA certificate, because commands must not read the nodes' private key.
        - {name: tls, secret: {secretName: {{ .Values.tls.secret }}, items: [{key: {{ .Values.tls.ca }}, path: ca.crt}]}}
        {{- end }}
        {{- with $workers.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- if and $workers.autoscaled .Values.serviceAccount }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
rules:
  - {apiGroups: [apps], resources: [deployments/scale], resourceNames: [{{ $name }}], verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ .Values.serviceAccount }}, namespace: {{ .Release.Namespace }}}]
{{- end }}
{{- end }}
