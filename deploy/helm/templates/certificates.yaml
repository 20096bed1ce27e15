{{- /*
The nodes get an intermediate CA of their own, and trust only that one (CONCLAVE_PEER_CA), which keeps out every other
certificate of a shared issuer. The CAs keep their keys when they are renewed, so that the nodes still trust each other.
*/}}
{{- if .Values.tls.certManager.enabled }}
{{- $name := include "conclave.name" . }}
{{- $parent := .Values.tls.certManager.issuerRef }}
{{- $authorities := list "ca" }}
{{- if not $parent }}
{{- $authorities = list "root" "ca" }}
{{- $parent = dict "name" (printf "%s-self-signed" $name) }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $parent.name }}
  labels:
    {{ include "conclave.selector" . }}
spec:
  selfSigned: {}
{{- end }}
{{- range $authorities }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ . }}
  labels:
    {{ include "conclave.selector" $ }}
spec:
  isCA: true
  commonName: {{ $name }}-{{ . }}
  secretName: {{ $name }}-{{ . }}
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef:
    {{- toYaml $parent | nindent 4 }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-{{ . }}
  labels:
    {{ include "conclave.selector" $ }}
spec:
  ca: {secretName: {{ $name }}-{{ . }}}
{{- $parent = dict "name" (printf "%s-%s" $name .) }}
{{- end }}
{{- range until (int .Values.tls.certManager.nodes) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ . }}
  labels:
    {{ include "conclave.selector" $ }}
spec:
  secretName: {{ $name }}-{{ . }}-tls
  commonName: {{ $name }}-{{ . }}
  uris: ["conclave://conclave/node/{{ $name }}-{{ . }}"]
  dnsNames:
    - localhost
    - {{ $name }}
    - {{ $name }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}-{{ . }}.{{ $name }}-peers.{{ $.Release.Namespace }}.svc
    {{- range $.Values.tls.certManager.dnsNames }}
    - {{ quote . }}
    {{- end }}
  usages: [digital signature, server auth, client auth]
  # Nodes warn during the last 30 days of a certificate, so it is renewed before then.
  duration: 8760h
  renewBefore: 1440h
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always}
  additionalOutputFormats: [{type: CombinedPEM}]
  issuerRef:
    {{- toYaml $parent | nindent 4 }}
{{- end }}
{{- end }}
