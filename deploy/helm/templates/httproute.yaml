{{- if .Values.httpRoute.enabled -}}
{{- $name := include "conclave.name" . -}}
{{- if not .Values.httpRoute.parentRefs -}}
{{- fail "httpRoute.parentRefs is missing: name the gateway" -}}
{{- end -}}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $name }}
  labels:
    {{ include "conclave.selector" . }}
spec:
  parentRefs:
    {{- toYaml .Values.httpRoute.parentRefs | nindent 4 }}
  {{- with .Values.httpRoute.hostnames }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - matches:
        - path: {type: PathPrefix, value: /}
      timeouts: {request: 0s} # event streams and waits for locks stay open
      backendRefs:
        - {group: "", kind: Service, name: {{ $name }}, port: {{ .Values.service.port }}, weight: 1}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: {{ $name }}
  labels:
    {{ include "conclave.selector" . }}
spec:
  targetRefs:
    - {group: "", kind: Service, name: {{ $name }}}
  validation:
    hostname: localhost # the certificate of each node has this name
    caCertificateRefs:
      - {group: "", kind: ConfigMap, name: {{ .Values.httpRoute.caConfigMap | default (printf "%s-ca" $name) | quote }}}
{{- end }}
