{{- if .Values.monitoring.enabled }}
{{- $name := include "chronos.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "chronos.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  endpoints:
    - port: http
      interval: 15s
      scheme: {{ include "chronos.scheme" . }}
      {{- if .Values.tls.secret }}
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        {{- with .Values.tls.ca }}
        ca: {secret: {name: {{ $.Values.tls.secret }}, key: {{ . }}}}
        {{- end }}
      {{- end }}
      # The alerts identify a cluster by this label, which must begin with "chronos".
      relabelings:
        - {targetLabel: job, replacement: chronos-{{ .Release.Namespace }}-{{ .Release.Name }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- include "chronos.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  chronos.json: |
    {{- .Files.Get "files/chronos.json" | nindent 4 }}
{{- end }}
