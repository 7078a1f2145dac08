{{- $name := include "chronos.name" . }}
{{- $domain := printf "%s-nodes.%s.svc.%s" $name .Release.Namespace .Values.clusterDomain }}
{{- $peers := list }}
{{- range until (int .Values.nodes) }}
{{- $peers = append $peers (printf "%s-%d.%s:7000" $name . $domain) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes }}
  # No pod is ready until a majority is up, so they start in parallel. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "chronos.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    metadata:
      labels: {{- include "chronos.labels" . | nindent 8 }}
        app.kubernetes.io/component: node
      annotations:
        checksum/config: {{ toYaml .Values.config | sha256sum }}
    spec:
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.serviceAccount }}
      serviceAccountName: {{ . }}
      {{- end }}
      automountServiceAccountToken: {{ not (empty .Values.serviceAccount) }}
      enableServiceLinks: false
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $how := dict "topology.kubernetes.io/zone" .Values.spread.zones "kubernetes.io/hostname" .Values.spread.machines }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $how }}
          labelSelector:
            matchLabels: {{- include "chronos.selector" $ | nindent 14 }}
              app.kubernetes.io/component: node
        {{- end }}
      # On SIGTERM, a node transfers leadership, finishes its attempts in progress and exits.
      terminationGracePeriodSeconds: 360
      securityContext: {{- include "chronos.podSecurity" . | nindent 8 }}
      containers:
        - name: node
          {{- include "chronos.image" . | nindent 10 }}
          args: [serve, --config, /etc/chronos/chronos.yaml]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: CHRONOS_CLUSTER__NODE_ID, value: $(POD)}
            - {name: CHRONOS_CLUSTER__DATA_DIR, value: /var/lib/chronos/node}
            - {name: CHRONOS_CLUSTER__RAFT__ADDRESS, value: "$(POD).{{ $domain }}:7000"}
            - {name: CHRONOS_CLUSTER__RAFT__PEERS, value: {{ join "," $peers | quote }}}
            - {name: CHRONOS_CLUSTER__RAFT__SECRET_FILE, value: /run/secrets/chronos/raft}
            - {name: CHRONOS_SERVER__HTTP__ADDRESS, value: "$(POD).{{ $domain }}:8080"}
            # For chronosctl in this container.
            - {name: CHRONOS_URL, value: "{{ include "chronos.scheme" . }}://$(POD).{{ $domain }}:8080"}
            {{- if .Values.tls.secret }}
            - {name: CHRONOS_SERVER__HTTP__TLS__CERT_FILE, value: /run/secrets/tls/tls.crt}
            - {name: CHRONOS_SERVER__HTTP__TLS__KEY_FILE, value: /run/secrets/tls/tls.key}
            {{- if .Values.tls.ca }}
            - {name: CHRONOS_CA_FILE, value: /run/secrets/tls/{{ .Values.tls.ca }}}
            {{- end }}
            {{- end }}
            {{- if .Values.monitoring.enabled }}
            - {name: CHRONOS_METRICS__PROMETHEUS__PUBLIC, value: "true"}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: raft, containerPort: 7000}
          # /live only checks the process. /ready needs a leader, so it would restart healthy nodes that lack a majority.
          startupProbe:
            httpGet: {path: /live, port: http, scheme: {{ include "chronos.scheme" . | upper }}}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /live, port: http, scheme: {{ include "chronos.scheme" . | upper }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http, scheme: {{ include "chronos.scheme" . | upper }}}
            periodSeconds: 5
            timeoutSeconds: 3
          # Gives the Service time to stop routing requests to this pod.
          lifecycle: {preStop: {exec: {command: [sleep, "3"]}}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "chronos.security" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/chronos}
            - {name: config, mountPath: /etc/chronos, readOnly: true}
            - {name: raft, mountPath: /run/secrets/chronos, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.tls.secret }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: raft, secret: {secretName: {{ .Values.raftSecret | default (printf "%s-raft" $name) }}, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
        {{- if .Values.tls.secret }}
        - {name: tls, secret: {secretName: {{ .Values.tls.secret }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
---
# DNS names for the nodes, which must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "chronos.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "chronos.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: http, port: 8080}
    - {name: raft, port: 7000}
---
# The REST API, served by any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
spec:
  selector: {{- include "chronos.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports: [{name: http, port: 8080, targetPort: http}]
{{- if gt (int .Values.nodes) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "chronos.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
{{- end }}
