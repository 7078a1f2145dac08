{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "chronos.name" . }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "chronos.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7000}]
      from:
        - podSelector:
            matchLabels: {{- include "chronos.selector" . | nindent 14 }}
              app.kubernetes.io/component: node
    - ports: [{port: 8080}, {port: 8501}{{- with include "chronos.kedaPort" . }}, {port: {{ . }}}{{ end }}]
      from:
        - podSelector: {}
        {{- with .Values.networkPolicy.from }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
