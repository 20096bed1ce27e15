{{- include "conclave.validate" . }}
{{- $name := include "conclave.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{ include "conclave.selector" . }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # The first start needs all pods at once. An update may then end a pod while another is down: see CONCLAVE_STOP_WAIT.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{ include "conclave.selector" . }}
  template:
    metadata:
      labels:
        {{- merge (include "conclave.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      # Longer than CONCLAVE_STOP_WAIT, CONCLAVE_DRAIN_DELAY and CONCLAVE_STOP_TIMEOUT together.
      {{- $grace := 30 }}
      {{- $waits := dict "CONCLAVE_STOP_WAIT" .Values.stopWaitSeconds "CONCLAVE_DRAIN_DELAY" .Values.drainDelaySeconds }}
      {{- range $variable, $value := set $waits "CONCLAVE_STOP_TIMEOUT" (.Values.stopTimeoutSeconds | default 90) }}
      {{- $grace = add $grace (include "conclave.seconds" (dict "name" $variable "value" $value "extraEnv" $.Values.extraEnv)) }}
      {{- end }}
      terminationGracePeriodSeconds: {{ $grace }}
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- with include "conclave.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      affinity:
        podAntiAffinity:
          # Only a preference, so that pods also run in clusters with fewer zones, or without this label.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    {{ include "conclave.selector" . }}
          {{- with .Values.antiAffinityTopologyKey }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ quote . }}
              labelSelector:
                matchLabels:
                  {{ include "conclave.selector" $ }}
          {{- end }}
      {{- range $key := list "topologySpreadConstraints" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      containers:
        - name: conclave
          image: {{ include "conclave.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve]
          env:
            - name: CONCLAVE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            {{- $settings := include "conclave.settings" . }}
            {{- range .Values.extraEnv }}
            {{- $settings = regexReplaceAll (printf `\n- \{name: %s,.*` (regexQuoteMeta .name)) $settings "" }}
            {{- end }}
            {{- trim $settings | nindent 12 }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- if or .Values.backups.url .Values.backups.restore .Values.backups.existingSecret }}
          envFrom:
            - secretRef:
                name: {{ .Values.backups.existingSecret | default (printf "%s-backups" $name) | quote }}
                optional: {{ empty .Values.backups.existingSecret }}
          {{- end }}
          ports:
            - {name: https, containerPort: 7400}
            - {name: peer, containerPort: 7500}
            - {name: admin, containerPort: 7600}
          # The probes use the admin port, which never expects the PROXY protocol.
          startupProbe: # a node reads and verifies all its data before it responds
            httpGet: {path: /livez, port: admin, scheme: HTTPS}
            periodSeconds: 1
            failureThreshold: 900
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30 # a hung node cannot use the pod's long grace period
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: HTTPS}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          {{- $needsTmp := true }}
          {{- range .Values.extraVolumeMounts }}
          {{- if eq (clean .mountPath) "/tmp" }}{{ $needsTmp = false }}{{ end }}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if $needsTmp }}
            - {name: conclave-tmp, mountPath: /tmp} # for drill, and for the rescue file
            {{- end }}
            - {name: certs, mountPath: /certs, readOnly: true}
            {{- if .Values.auth.enabled }}
            - {name: access, mountPath: /access, readOnly: true}
            {{- end }}
            {{- if and (include "conclave.backups" .) .Values.backups.existingClaim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if $needsTmp }}
        - {name: conclave-tmp, emptyDir: {}}
        {{- end }}
        - name: certs
          {{- if .Values.tls.certManager.enabled }}
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ include "conclave.certsSecret" . }}
                  items: [{key: ca.crt, path: ca.crt}]
              - secret:
                  name: {{ $name }}-ca
                  items: [{key: tls.crt, path: peer-ca.crt}]
              {{- with .Values.tls.certManager.alsoTrustSecret }}
              - secret:
                  name: {{ quote . }}
                  items: [{key: tls.crt, path: other-ca.crt}]
              {{- end }}
              {{- range until (int .Values.tls.certManager.nodes) }}
              - secret:
                  name: {{ $name }}-{{ . }}-tls
                  items: [{key: tls-combined.pem, path: {{ $name }}-{{ . }}.pem}]
              {{- end }}
          {{- else }}
          secret: {secretName: {{ include "conclave.certsSecret" . | quote }}, defaultMode: 0440}
          {{- end }}
        {{- if .Values.auth.enabled }}
        - name: access
          secret: {secretName: {{ include "conclave.accessSecret" . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- if and (include "conclave.backups" .) .Values.backups.existingClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote .Values.backups.existingClaim }}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ quote .Values.persistence.size }}}}
