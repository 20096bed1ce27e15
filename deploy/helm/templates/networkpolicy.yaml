{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "conclave.name" . }}
  labels:
    {{ include "conclave.selector" . }}
spec:
  podSelector:
    matchLabels:
      {{ include "conclave.selector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7500}] # the other nodes
      from:
        - podSelector:
            matchLabels:
              {{ include "conclave.selector" . }}
    {{- /* A rule with an empty "from" admits everybody, so an empty list must produce no rule. */}}
    {{- if include "conclave.public" . }}
    - ports: [{port: 7400}] # clients from anywhere
    {{- else if .Values.networkPolicy.clients }}
    - ports: [{port: 7400}] # your app's servers
      from:
        {{- toYaml .Values.networkPolicy.clients | nindent 8 }}
    {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 7600}] # Prometheus
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
