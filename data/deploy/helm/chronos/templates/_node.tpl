{{- /* What a node's container shares with the init container that restores its data. */}}
{{- define "chronos.nodeEnv" -}}
{{- $domain := include "chronos.domain" . -}}
- name: POD
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
- {name: CHRONOS_CLUSTER__NODE_ID, value: $(POD)}
- {name: CHRONOS_CLUSTER__DATA_DIR, value: /var/lib/chronos/node}
- {name: CHRONOS_CLUSTER__RAFT__ADDRESS, value: "$(POD).{{ $domain }}:7000"}
- {name: CHRONOS_CLUSTER__RAFT__PEERS_FILE, value: /etc/chronos/peers}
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
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- define "chronos.nodeMounts" -}}
- {name: data, mountPath: /var/lib/chronos}
- {name: config, mountPath: /etc/chronos, readOnly: true}
- {name: raft, mountPath: /run/secrets/chronos, readOnly: true}
- {name: tmp, mountPath: /tmp}
{{- if .Values.tls.secret }}
- {name: tls, mountPath: /run/secrets/tls, readOnly: true}
{{- end }}
{{- with .Values.volumeMounts }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- /* Identifies the requested restore, so that it happens only once. Empty if there is none. */}}
{{- define "chronos.restore" -}}
{{- with .Values.restore }}
{{- if and .backup .snapshot }}{{ fail "set either restore.backup or restore.snapshot, and clear the other" }}{{ end }}
{{- if and .at (not .backup) }}{{ fail "restore.at needs restore.backup" }}{{ end }}
{{- list .backup .at .chain .snapshot | compact | join " " }}
{{- end }}
{{- end }}

{{- /* Refuses an upgrade that the running nodes could not follow. */}}
{{- define "chronos.checkUpgrade" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "chronos.name" .) }}
{{- $before := int .spec.replicas }}
{{- $after := int $.Values.nodes }}
{{- $majority := add1 (div $before 2) }}
{{- if and $before (ne $before $after) (not (contains "PEERS_FILE" (toJson .spec.template))) }}
{{- fail (printf "upgrade the chart with nodes=%d first, and then change the number of nodes" $before) }}
{{- end }}
{{- /* If only a minority of the pods is ready, the others have already left the cluster. */}}
{{- $ready := int (.status).readyReplicas }}
{{- if and (lt $after $majority) (ne $ready $after) }}
{{- fail (printf "going from %d nodes to %d would lose the quorum: first run chronosctl cluster leave for the pods from number %d up, and wait until they are not ready" $before $after $after) }}
{{- end }}
{{- $oldVolume := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" .metadata.name $before) }}
{{- if and $before (gt $after (mul 2 $before)) (not $ready) (not $oldVolume) }}
{{- fail "no node is ready, so the new nodes could start an empty cluster of their own: wait until one is ready" }}
{{- end }}
{{- $restore := include "chronos.restore" $ }}
{{- if and $restore (ne $restore (dig "annotations" "chronos/restore" "" .metadata)) }}
{{- fail "a restore replaces the whole cluster: delete the StatefulSet and its volumes first; see docs/operations/backup-and-restore.md" }}
{{- end }}
{{- end }}
{{- end }}
