{{/* The name of all objects. A release called "conclave" has the names of the plain manifest. */}}
{{- define "conclave.name" -}}
{{- contains "conclave" .Release.Name | ternary .Release.Name (printf "%s-conclave" .Release.Name) -}}
{{- end -}}

{{/* The selector of the pods. It is immutable, and existing deployments have exactly this one. */}}
{{- define "conclave.selector" -}}
app.kubernetes.io/name: {{ include "conclave.name" . }}
{{- end -}}

{{- define "conclave.accessSecret" -}}
{{- .Values.auth.existingSecret | default (printf "%s-access" (include "conclave.name" .)) -}}
{{- end -}}

{{/* The secret that contains ca.crt. */}}
{{- define "conclave.certsSecret" -}}
{{- if .Values.tls.certManager.enabled -}}
{{- include "conclave.name" . }}-0-tls
{{- else -}}
{{- .Values.tls.existingSecret | default (printf "%s-certs" (include "conclave.name" .)) -}}
{{- end -}}
{{- end -}}

{{/* Not empty if the client port is reachable from outside the Kubernetes cluster. */}}
{{- define "conclave.public" -}}
{{- if or .Values.ingress.enabled (ne .Values.service.type "ClusterIP") }}true{{ end -}}
{{- end -}}

{{/* Refuses combinations of values that cannot work. */}}
{{- define "conclave.validate" -}}
{{- $replicas := int .Values.replicas -}}
{{- if gt (len (include "conclave.name" .)) 52 -}}
{{- fail "the release name is too long for a StatefulSet: use at most 43 characters" -}}
{{- end -}}
{{- if and (gt $replicas 0) (gt (int .Values.bootstrapExpect) $replicas) -}}
{{- fail "bootstrapExpect exceeds replicas, so a new cluster would never start: reduce it" -}}
{{- end -}}
{{- if and (include "conclave.public" .) (not .Values.auth.enabled) -}}
{{- fail "an ingress or an external service needs auth.enabled, or everybody could do everything" -}}
{{- end -}}
{{- if and .Values.tls.certManager.enabled .Values.tls.existingSecret -}}
{{- fail "set either tls.existingSecret or tls.certManager.enabled, not both" -}}
{{- end -}}
{{- if and .Values.tls.certManager.enabled (gt $replicas (int .Values.tls.certManager.nodes)) -}}
{{- fail "replicas exceeds tls.certManager.nodes, so some pods would have no certificate: increase it" -}}
{{- end -}}
{{- end -}}
