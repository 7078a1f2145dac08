{{- $name := include "chronos.name" . }}
{{- $restore := include "chronos.restore" . }}
{{- include "chronos.checkUpgrade" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "chronos.labels" . | nindent 4 }}
  annotations: {chronos/restore: {{ quote $restore }}}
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
    {{- $checksum := dict "checksum/config" (toYaml .Values.config | sha256sum) }}
    metadata: {{- include "chronos.podMetadata" (list . "node" .Values $checksum) | nindent 6 }}
    spec:
      {{- include "chronos.podSpec" (list . .Values) | nindent 6 }}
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
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 360 }}
      {{- if $restore }}
      initContainers:
        - name: restore
          {{- include "chronos.image" . | nindent 10 }}
          command: [python3, /etc/chronos/restore.py]
          env: {{- include "chronos.nodeEnv" . | nindent 12 }}
            - {name: RESTORE_ID, value: {{ quote $restore }}}
            - {name: RESTORE_BACKUP, value: {{ .Values.restore.backup | default "" | quote }}}
            - {name: RESTORE_AT, value: {{ .Values.restore.at | default "" | quote }}}
            - {name: RESTORE_CHAIN, value: {{ .Values.restore.chain | default "" | quote }}}
            - {name: RESTORE_FLAGS, value: "{{ if .Values.restore.repeatRuns }}--repeat-runs{{ end }}"}
            - {name: RESTORE_KEY, value: {{ if .Values.restore.keySecret }}/run/secrets/restore/secrets.key{{ else }}""{{ end }}}
            {{- with .Values.restore.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          envFrom: {{ .Values.envFrom | default list | toJson }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "chronos.security" . | nindent 12 }}
          volumeMounts: {{- include "chronos.nodeMounts" . | nindent 12 }}
            {{- if .Values.restore.keySecret }}
            - {name: restore-key, mountPath: /run/secrets/restore, readOnly: true}
            {{- end }}
      {{- end }}
      containers:
        - name: node
          {{- include "chronos.image" . | nindent 10 }}
          # The API listens on all addresses of the pod's IP family, so that port forwarding reaches it. An image that
          # is older than `chronos join` has neither that setting nor one for a file of peers.
          command:
            - sh
            - -c
            - |
              if chronos join --help >/dev/null 2>&1; then
                case "$POD_IP" in *:*) all="[::]:8080" ;; *) all="0.0.0.0:8080" ;; esac
                export CHRONOS_SERVER__HTTP__LISTEN="${CHRONOS_SERVER__HTTP__LISTEN:-$all}"
              else
                export CHRONOS_CLUSTER__RAFT__PEERS="$(paste -s -d , "$CHRONOS_CLUSTER__RAFT__PEERS_FILE")"
                unset CHRONOS_CLUSTER__RAFT__PEERS_FILE
              fi
              exec chronos "$@"
            - chronos
          args: [serve, --config, /etc/chronos/chronos.yaml]
          env: {{- include "chronos.nodeEnv" . | nindent 12 }}
          envFrom: {{ .Values.envFrom | default list | toJson }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: raft, containerPort: 7000}
          # /live only checks the process. /ready needs a leader, so it would restart healthy nodes that lack a majority.
          startupProbe:
            httpGet: {path: /live, port: http, scheme: {{ include "chronos.scheme" . | upper }}}
            periodSeconds: 2
            failureThreshold: 10800  # six hours, because an upgrade may migrate a large history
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
          volumeMounts: {{- include "chronos.nodeMounts" . | nindent 12 }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: raft, secret: {secretName: {{ .Values.raftSecret | default (printf "%s-raft" $name) }}, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
        {{- if .Values.tls.secret }}
        - {name: tls, secret: {secretName: {{ .Values.tls.secret }}, defaultMode: 0440}}
        {{- end }}
        {{- with (.Values.restore).keySecret }}
        - {name: restore-key, secret: {secretName: {{ . }}, defaultMode: 0440, optional: true}}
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
  ports:
    - {name: http, port: 8080, targetPort: http}
    {{- with include "chronos.kedaPort" . }}
    - {name: keda, port: {{ . }}}
    {{- end }}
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
