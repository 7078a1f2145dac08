{{- $config := deepCopy .Values.config }}
{{- $_ := unset (($config.cluster).raft | default dict) "peers" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chronos.name" . }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
data:
  chronos.yaml: |
    {{- toYaml $config | nindent 4 }}
  # Running nodes reread this list. If it were in the pod template, a rollout would wait for the new pods to become
  # ready, while they would wait for the old pods to list them.
  peers: |
    {{- range until (int .Values.nodes) }}
    {{ include "chronos.name" $ }}-{{ . }}.{{ include "chronos.domain" $ }}:7000
    {{- end }}
  restore.py: |
    {{- .Files.Get "files/restore.py" | nindent 4 }}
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
