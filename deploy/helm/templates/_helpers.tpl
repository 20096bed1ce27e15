{{/* The name of all objects. A release called "conclave" has the names of the plain manifest. */}}
{{- define "conclave.name" -}}
{{- $ofRelease := contains "conclave" .Release.Name | ternary .Release.Name (printf "%s-conclave" .Release.Name) -}}
{{- .Values.fullnameOverride | default $ofRelease -}}
{{- end -}}

{{/* The selector of the pods. It is immutable, and existing deployments have exactly this one. */}}
{{- define "conclave.selector" -}}
app.kubernetes.io/name: {{ include "conclave.name" . }}
{{- end -}}

{{- define "conclave.image" -}}
"{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}"
{{- end -}}

{{/* With --reuse-values, the values that an earlier chart did not have are missing. */}}
{{- define "conclave.data" -}}
/data/{{ .Values.dataDirectory | default "node" }}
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
{{- if or .Values.ingress.enabled .Values.httpRoute.enabled (ne .Values.service.type "ClusterIP") }}true{{ end -}}
{{- end -}}

{{/* Not empty if Traefik serves the ingress. */}}
{{- define "conclave.traefik" -}}
{{- $class := .Values.ingress.className -}}
{{- $installed := .Capabilities.APIVersions.Has "traefik.io/v1alpha1/ServersTransport" -}}
{{- if and .Values.ingress.enabled (or .Values.ingress.traefik (contains "traefik" $class) (and (not $class) $installed)) -}}
true
{{- end -}}
{{- end -}}

{{/* Not empty if the chart sets up backups. Earlier charts left that to extraEnv, which still takes precedence. */}}
{{- define "conclave.backups" -}}
{{- if and .Values.backups.enabled (not (contains "CONCLAVE_BACKUP_DIR" (toJson .Values.extraEnv))) }}true{{ end -}}
{{- end -}}

{{- define "conclave.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (.Values.serviceAccount.create | ternary (include "conclave.name" .) "") -}}
{{- end -}}

{{/* Refuses combinations of values that cannot work. */}}
{{- define "conclave.validate" -}}
{{- $replicas := int .Values.replicas -}}
{{- if gt (len (include "conclave.name" .)) 52 -}}
{{- fail "the release name is too long for a StatefulSet: use at most 43 characters, or a fullnameOverride of at most 52" -}}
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
{{- if and .Release.IsInstall (le (mul 2 .Values.bootstrapExpect) $replicas) -}}
{{- fail "bootstrapExpect is no majority of replicas, so the pods could start several clusters: set it to replicas, which does not affect a cluster that has data" -}}
{{- end -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "conclave.name" .) -}}
{{- if and ($live.spec).replicas (not (contains "CONCLAVE_DATA" (toJson .Values.extraEnv))) -}}
{{- range (first $live.spec.template.spec.containers).env -}}
{{- if and (eq .name "CONCLAVE_DATA") (ne .value (include "conclave.data" $)) -}}
{{- fail (printf "the nodes' data is in %s: keep that dataDirectory, or first set replicas=0" .value) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and .Values.backups.url .Values.backups.enabled (or .Values.backups.existingClaim (not (include "conclave.backups" .))) -}}
{{- fail "backups have one destination: with backups.url, unset backups.existingClaim and CONCLAVE_BACKUP_DIR in extraEnv" -}}
{{- end -}}
{{- if and (hasPrefix "/data/" (.Values.backups.restore | default "")) (gt $replicas 1) -}}
{{- fail "each pod has other backups under /data: restore with replicas=1,bootstrapExpect=1, then unset backups.restore" -}}
{{- end -}}
{{- if and .Values.service.externalTrafficPolicy (eq .Values.service.type "ClusterIP") -}}
{{- fail "service.externalTrafficPolicy needs a service.type of LoadBalancer or NodePort" -}}
{{- end -}}
{{- end -}}
