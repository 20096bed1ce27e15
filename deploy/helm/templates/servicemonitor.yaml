{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "conclave.name" . }}
  labels:
    {{- merge (include "conclave.selector" . | fromYaml) .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{ include "conclave.selector" . }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: admin
      scheme: https
      interval: {{ .Values.serviceMonitor.interval }}
      tlsConfig:
        serverName: {{ include "conclave.name" . }}
        ca:
          secret: {name: {{ include "conclave.certsSecret" . | quote }}, key: ca.crt}
      {{- if .Values.auth.enabled }}
      authorization:
        credentials: {name: {{ include "conclave.accessSecret" . | quote }}, key: monitor.secret}
      {{- end }}
      # The alert rules and the dashboard select by these labels.
      relabelings:
        - {action: replace, targetLabel: job, replacement: conclave}
        - {action: replace, targetLabel: cluster, replacement: {{ .Release.Namespace }}/{{ include "conclave.name" . }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
