{{- define "chronos.name" -}}
{{- if contains "chronos" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-chronos{{ end }}
{{- end }}

{{- define "chronos.selector" -}}
app.kubernetes.io/name: chronos
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "chronos.labels" -}}
{{ include "chronos.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "chronos.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- define "chronos.scheme" -}}
{{ if .Values.tls.secret }}https{{ else }}http{{ end }}
{{- end }}

{{- /* The settings that the "restricted" Pod Security Standard requires. */}}
{{- define "chronos.podSecurity" -}}
{{- $context := dict "runAsNonRoot" true "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001
  "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{ .Values.podSecurityContext | default $context | toYaml }}
{{- end }}

{{- define "chronos.security" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{- /*
`helm upgrade --reuse-values` ignores the defaults of values that the installed chart did not have. Templates therefore
repeat those defaults, and write (.Values.workers).enabled for a section that may be missing.
*/}}

{{- define "chronos.domain" -}}
{{ include "chronos.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "chronos.url" -}}
{{ include "chronos.scheme" . }}://{{ include "chronos.name" . }}.{{ .Release.Namespace }}.svc:8080
{{- end }}

{{- define "chronos.kedaPort" -}}
{{ (((.Values.config).server).keda).address | default "" | splitList ":" | last }}
{{- end }}

{{- /* A pod's labels and annotations. Takes the root context, the component's name, its values and more annotations. */}}
{{- define "chronos.podMetadata" -}}
{{- $labels := include "chronos.labels" (index . 0) | fromYaml }}
{{- $values := index . 2 -}}
labels: {{- merge $labels (dict "app.kubernetes.io/component" (index . 1)) ($values.podLabels | default dict) | toYaml | nindent 2 }}
annotations: {{- merge (index . 3) ($values.podAnnotations | default dict) | toYaml | nindent 2 }}
{{- end }}

{{- /* The fields that the pods of all components have. Takes the root context and the component's values. */}}
{{- define "chronos.podSpec" -}}
{{- $root := (index . 0).Values }}
{{- $values := index . 1 -}}
enableServiceLinks: false
automountServiceAccountToken: {{ not (empty $values.serviceAccount) }}
securityContext: {{- include "chronos.podSecurity" (index . 0) | nindent 2 }}
{{- range $field, $value := dict
  "imagePullSecrets" $root.image.pullSecrets
  "serviceAccountName" $values.serviceAccount
  "priorityClassName" $values.priorityClassName
  "affinity" $values.affinity
  "nodeSelector" ($values.nodeSelector | default $root.nodeSelector)
  "tolerations" ($values.tolerations | default $root.tolerations) }}
{{- with $value }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
