{{/* The variables of a node. Each is one line after a line break, which is dropped if extraEnv has its name. */}}
{{- define "conclave.settings" }}
{{- $name := include "conclave.name" . }}
- {name: CONCLAVE_DATA, value: {{ include "conclave.data" . }}}
- {name: CONCLAVE_HTTP, value: "0.0.0.0:7400"}
- {name: CONCLAVE_HTTP_ADVERTISE, value: "$(CONCLAVE_ID).{{ $name }}-peers.$(NAMESPACE).svc:7400"}
- {name: CONCLAVE_PEER, value: "0.0.0.0:7500"}
- {name: CONCLAVE_PEER_ADVERTISE, value: "$(CONCLAVE_ID).{{ $name }}-peers.$(NAMESPACE).svc:7500"}
- {name: CONCLAVE_ADMIN, value: "0.0.0.0:7600"}
# The number of nodes at the first start. It stays as it is when you scale.
- {name: CONCLAVE_BOOTSTRAP_EXPECT, value: "{{ .Values.bootstrapExpect }}"}
- {name: CONCLAVE_JOIN, value: "{{ $name }}-peers.$(NAMESPACE).svc:7500"}
- {name: CONCLAVE_CERT, value: "/certs/$(CONCLAVE_ID).pem"}
{{- if .Values.tls.certManager.enabled }}
# With this setting, clients also get the intermediate certificate.
- {name: CONCLAVE_TLS_CERT, value: "/certs/$(CONCLAVE_ID).pem"}
# Nodes trust only the cluster's own CA, and not the issuers above it.
- {name: CONCLAVE_PEER_CA, value: "/certs/peer-ca.crt{{ if .Values.tls.certManager.alsoTrustSecret }},/certs/other-ca.crt{{ end }}"}
{{- end }}
- {name: CONCLAVE_TLS_MIN, value: "{{ .Values.tls.minVersion | default (.Values.httpRoute.enabled | ternary "1.2" "1.3") }}"}
{{- if .Values.auth.enabled }}
# A node does not start without these files.
- {name: CONCLAVE_AUTH, value: jwt}
- {name: CONCLAVE_KEYS, value: /access/keys.yaml}
- {name: CONCLAVE_POLICY, value: /access/policy.yaml}
- {name: CONCLAVE_MONITOR_SECRET_FILE, value: /access/monitor.secret}
{{- else }}
- {name: CONCLAVE_AUTH, value: none}
{{- end }}
{{- with .Values.corsOrigins }}
- {name: CONCLAVE_CORS_ORIGIN, value: {{ join "," . | quote }}}
{{- end }}
{{- with .Values.trustedProxies }}
- {name: CONCLAVE_TRUSTED_PROXIES, value: {{ join "," . | quote }}}
{{- end }}
{{- with .Values.proxyProtocol }}
- {name: CONCLAVE_PROXY_PROTOCOL, value: {{ join "," . | quote }}}
{{- end }}
- {name: CONCLAVE_IDLE_TIMEOUT, value: {{ int .Values.idleTimeoutSeconds }}s}
# A terminating pod keeps voting until the others are a majority without it.
- {name: CONCLAVE_STOP_WAIT, value: {{ int .Values.stopWaitSeconds }}s}
# The time in which the service and load balancers notice that the pod is leaving.
- {name: CONCLAVE_DRAIN_DELAY, value: {{ int .Values.drainDelaySeconds }}s}
# The time in which the pod hands its clients over to the others.
- {name: CONCLAVE_STOP_TIMEOUT, value: {{ .Values.stopTimeoutSeconds | default 90 | int }}s}
{{- if include "conclave.backups" . }}
{{- with .Values.backups.url }}
- {name: CONCLAVE_BACKUP_DIR, value: {{ quote . }}}
{{- else }}
- {name: CONCLAVE_BACKUP_DIR, value: {{ .Values.backups.existingClaim | empty | ternary "/data/backups" "/backups" }}}
{{- end }}
- {name: CONCLAVE_BACKUP_EVERY, value: {{ .Values.backups.every }}}
- {name: CONCLAVE_BACKUP_KEEP, value: "{{ int .Values.backups.keep }}"}
{{- with .Values.backups.keepDaily }}
- {name: CONCLAVE_BACKUP_KEEP_DAILY, value: "{{ int . }}"}
{{- end }}
{{- with .Values.backups.keepWeekly }}
- {name: CONCLAVE_BACKUP_KEEP_WEEKLY, value: "{{ int . }}"}
{{- end }}
{{- end }}
{{- with .Values.backups.restore }}
- {name: CONCLAVE_RESTORE, value: {{ quote . }}}
{{- end }}
{{- end }}

{{/*
The seconds of a duration: those of its variable in extraEnv, or else the chart's value. Helm cannot parse a duration,
but it can add one to a date. It cannot read valueFrom either, so then the chart's value must cover the variable.
*/}}
{{- define "conclave.seconds" }}
{{- $seconds := int .value }}
{{- $start := toDate "2006" "2000" }}
{{- range .extraEnv }}
{{- if eq .name $.name }}
{{- $seconds = sub (dateModify (toString .value) $start | unixEpoch) (unixEpoch $start) | default $seconds }}
{{- end }}
{{- end }}
{{- $seconds }}
{{- end }}
