apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chronos.name" . }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
data:
  chronos.yaml: |
    {{- toYaml .Values.config | nindent 4 }}
{{- if not .Values.raftSecret }}
{{- $name := printf "%s-raft" (include "chronos.name" .) }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
  # Like the volumes, this Secret is kept when the release is uninstalled.
  annotations: {helm.sh/resource-policy: keep}
data:
  raft: {{ if $old }}{{ $old.data.raft }}{{ else }}{{ randAlphaNum 40 | b64enc }}{{ end }}
{{- end }}
