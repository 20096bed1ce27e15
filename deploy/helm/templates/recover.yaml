{{- if (.Values.recover).pod -}}
{{- if or .Release.IsUpgrade (gt (int .Values.replicas) 0) -}}
{{- fail "recover.pod needs replicas=0, and is only for helm template: in a release, a rollback would repeat the recovery" -}}
{{- end -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "conclave.name" . }}-recover
spec:
  restartPolicy: Never
  enableServiceLinks: false
  automountServiceAccountToken: false
  {{- with include "conclave.serviceAccount" . }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  securityContext: {{ toJson .Values.podSecurityContext }}
  nodeSelector: {{ toJson .Values.nodeSelector }}
  tolerations: {{ toJson .Values.tolerations }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  containers:
    - name: recover
      image: {{ include "conclave.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [recover{{ if .Values.recover.confirm }}, --yes{{ end }}]
      env:
        - {name: CONCLAVE_DATA, value: {{ include "conclave.data" . }}}
      resources: {{ toJson .Values.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: data, mountPath: /data}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-{{ .Values.recover.pod }}}
{{- end }}
