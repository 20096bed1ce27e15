{{- if .Values.ingress.enabled -}}
{{- $host := required "ingress.host is missing: set the host name that clients connect to" .Values.ingress.host -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "conclave.name" . }}
  labels:
    {{ include "conclave.selector" . }}
  {{- with .Values.ingress.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote $host }}]
      {{- with .Values.ingress.tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "conclave.name" . }}
                port: {name: https}
{{- end }}
{{- if include "conclave.traefik" . }}
---
apiVersion: traefik.io/v1alpha1
kind: ServersTransport
metadata:
  name: {{ include "conclave.name" . }}
  labels:
    {{ include "conclave.selector" . }}
spec:
  serverName: localhost # the certificate of each node has this name
  rootCAs:
    - secret: {{ include "conclave.certsSecret" . | quote }}
{{- end }}
