{{- if .Values.podDisruptionBudget.enabled -}}
# When machines are drained, only one pod is evicted at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "conclave.name" . }}
  labels:
    {{ include "conclave.selector" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{ include "conclave.selector" . }}
{{- end }}
