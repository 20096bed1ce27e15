# Nodes find each other through this service. It lists pods before they are ready, because they become ready together.
# HTTP backends connect to the names that it gives the pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "conclave.name" . }}-peers
  labels:
    {{ include "conclave.selector" . }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{ include "conclave.selector" . }}
  ports:
    - {name: peer, port: 7500}
    - {name: https, port: 7400}
    - {name: admin, port: 7600}
---
# WebSocket clients connect here, and reach only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "conclave.name" . }}
  labels:
    {{ include "conclave.selector" . }}
  {{- $annotations := deepCopy (.Values.service.annotations | default dict) }}
  {{- if include "conclave.traefik" . }}
  {{- $transport := printf "%s-%s@kubernetescrd" .Release.Namespace (include "conclave.name" .) }}
  {{- $annotations = merge $annotations (dict "traefik.ingress.kubernetes.io/service.serverstransport" $transport) }}
  {{- end }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.externalTrafficPolicy | default (eq .Values.service.type "LoadBalancer" | ternary "Local" "") }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  selector:
    {{ include "conclave.selector" . }}
  ports:
    - {name: https, port: {{ .Values.service.port }}, targetPort: 7400, appProtocol: https}
