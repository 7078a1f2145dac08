{{- if .Values.console.enabled }}
{{- $name := include "chronos.name" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-console
  labels: {{- include "chronos.labels" . | nindent 4 }}
spec:
  replicas: 1  # session state is held in the memory of one process
  selector:
    matchLabels: {{- include "chronos.selector" . | nindent 6 }}
      app.kubernetes.io/component: console
  template:
    metadata: {{- include "chronos.podMetadata" (list . "console" .Values.console dict) | nindent 6 }}
    spec:
      {{- include "chronos.podSpec" (list . .Values.console) | nindent 6 }}
      containers:
        - name: console
          {{- include "chronos.image" . | nindent 10 }}
          args:
            - console
            - --http=0.0.0.0:8501
            - --url={{ include "chronos.url" . }}
            {{- if .Values.tls.secret }}
            - --cert-file=/run/secrets/tls/tls.crt
            - --key-file=/run/secrets/tls/tls.key
            {{- end }}
          env:
            # Without this, Streamlit looks up its public address on the internet.
            - {name: STREAMLIT_BROWSER_SERVER_ADDRESS, value: localhost}
            {{- if and .Values.tls.secret .Values.tls.ca }}
            - {name: CHRONOS_CA_FILE, value: /run/secrets/tls/{{ .Values.tls.ca }}}
            {{- end }}
            {{- with .Values.console.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports: [{name: http, containerPort: 8501}]
          startupProbe:
            httpGet: {path: /_stcore/health, port: http, scheme: {{ include "chronos.scheme" . | upper }}}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /_stcore/health, port: http, scheme: {{ include "chronos.scheme" . | upper }}}
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{- toYaml .Values.console.resources | nindent 12 }}
          securityContext: {{- include "chronos.security" . | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.tls.secret }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- if .Values.tls.secret }}
        - {name: tls, secret: {secretName: {{ .Values.tls.secret }}, defaultMode: 0440}}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-console
  labels: {{- include "chronos.labels" . | nindent 4 }}
spec:
  selector: {{- include "chronos.selector" . | nindent 4 }}
    app.kubernetes.io/component: console
  ports: [{name: http, port: 8501, targetPort: http}]
{{- end }}
