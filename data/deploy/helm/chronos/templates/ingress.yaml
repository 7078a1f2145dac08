{{- if (.Values.ingress).enabled }}
{{- $name := include "chronos.name" . }}
{{- $ingress := .Values.ingress }}
{{- $hosts := list $ingress.apiHost $ingress.consoleHost | compact }}
{{- if or (not $hosts) (ne (len $hosts) (len (uniq $hosts))) }}
{{- fail "set ingress.apiHost, ingress.consoleHost or both, to different host names" }}
{{- end }}
{{- if and $ingress.consoleHost (not .Values.console.enabled) }}
{{- fail "ingress.consoleHost needs console.enabled" }}
{{- end }}
{{- if and .Values.networkPolicy.enabled (not .Values.networkPolicy.from) }}
{{- fail "the network policy would block the ingress controller: add it to networkPolicy.from" }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
  annotations: {{ $ingress.annotations | default dict | toJson }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with $ingress.tlsSecret }}
  tls: [{secretName: {{ . }}, hosts: {{ toJson $hosts }}}]
  {{- end }}
  rules:
    {{- range $service, $host := dict $name $ingress.apiHost (printf "%s-console" $name) $ingress.consoleHost }}
    {{- with $host }}
    - host: {{ quote . }}
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: {{ $service }}, port: {name: http}}}}
    {{- end }}
    {{- end }}
{{- end }}
