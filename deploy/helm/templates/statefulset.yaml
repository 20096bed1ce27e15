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
      {{- $stopTimeout := .Values.stopTimeoutSeconds | default 90 | int }}
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds .Values.drainDelaySeconds $stopTimeout 30 }}
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- with include "conclave.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.antiAffinityTopologyKey }}
      affinity:
        podAntiAffinity:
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
            - {name: CONCLAVE_DATA, value: {{ include "conclave.data" . }}}
            - {name: CONCLAVE_HTTP, value: "0.0.0.0:7400"}
            - {name: CONCLAVE_HTTP_ADVERTISE, value: "$(CONCLAVE_ID).{{ $name }}-peers.$(NAMESPACE).svc:7400"}
            - {name: CONCLAVE_PEER, value: "0.0.0.0:7500"}
            - {name: CONCLAVE_PEER_ADVERTISE, value: "$(CONCLAVE_ID).{{ $name }}-peers.$(NAMESPACE).svc:7500"}
            - {name: CONCLAVE_ADMIN, value: "0.0.0.0:7600"}
            # The number of nodes at the first start. It stays as it is when you scale.
            - {name: CONCLAVE_BOOTSTRAP_EXPECT, value: "{{ .Values.bootstrapExpect }}"}
            - {name: CONCLAVE_JOIN, value: "{{ $name }}-peers.$(NAMESPACE).svc:7500"}
            - {name: CONCLAVE_CERT, value: "/certs/$(CONCLAVE_ID).pem"}
            {{- if .Values.tls.certManager.enabled }}
            # With this setting, clients also get the intermediate certificate.
            - {name: CONCLAVE_TLS_CERT, value: "/certs/$(CONCLAVE_ID).pem"}
            # Nodes trust only the cluster's own CA, and not the issuers above it.
            - {name: CONCLAVE_PEER_CA, value: "/certs/peer-ca.crt{{ if .Values.tls.certManager.alsoTrustSecret }},/certs/other-ca.crt{{ end }}"}
            {{- end }}
            - {name: CONCLAVE_TLS_MIN, value: "{{ .Values.tls.minVersion | default (.Values.httpRoute.enabled | ternary "1.2" "1.3") }}"}
            {{- if .Values.auth.enabled }}
            # A node does not start without these files.
            - {name: CONCLAVE_AUTH, value: jwt}
            - {name: CONCLAVE_KEYS, value: /access/keys.yaml}
            - {name: CONCLAVE_POLICY, value: /access/policy.yaml}
            - {name: CONCLAVE_MONITOR_SECRET_FILE, value: /access/monitor.secret}
            {{- else }}
            - {name: CONCLAVE_AUTH, value: none}
            {{- end }}
            {{- with .Values.corsOrigins }}
            - {name: CONCLAVE_CORS_ORIGIN, value: {{ join "," . | quote }}}
            {{- end }}
            {{- with .Values.trustedProxies }}
            - {name: CONCLAVE_TRUSTED_PROXIES, value: {{ join "," . | quote }}}
            {{- end }}
            {{- with .Values.proxyProtocol }}
            - {name: CONCLAVE_PROXY_PROTOCOL, value: {{ join "," . | quote }}}
            {{- end }}
            - {name: CONCLAVE_IDLE_TIMEOUT, value: {{ int .Values.idleTimeoutSeconds }}s}
            # A terminating pod keeps voting until the others are a majority without it.
            - {name: CONCLAVE_STOP_WAIT, value: {{ int .Values.stopWaitSeconds }}s}
            # The time in which the service and load balancers notice that the pod is leaving.
            - {name: CONCLAVE_DRAIN_DELAY, value: {{ int .Values.drainDelaySeconds }}s}
            # The time in which the pod hands its clients over to the others.
            - {name: CONCLAVE_STOP_TIMEOUT, value: {{ $stopTimeout }}s}
            {{- if include "conclave.backups" . }}
            {{- with .Values.backups.url }}
            - {name: CONCLAVE_BACKUP_DIR, value: {{ quote . }}}
            {{- else }}
            - {name: CONCLAVE_BACKUP_DIR, value: {{ .Values.backups.existingClaim | empty | ternary "/data/backups" "/backups" }}}
            {{- end }}
            - {name: CONCLAVE_BACKUP_EVERY, value: {{ .Values.backups.every }}}
            - {name: CONCLAVE_BACKUP_KEEP, value: "{{ int .Values.backups.keep }}"}
            {{- with .Values.backups.keepDaily }}
            - {name: CONCLAVE_BACKUP_KEEP_DAILY, value: "{{ int . }}"}
            {{- end }}
            {{- with .Values.backups.keepWeekly }}
            - {name: CONCLAVE_BACKUP_KEEP_WEEKLY, value: "{{ int . }}"}
            {{- end }}
            {{- end }}
            {{- with .Values.backups.restore }}
            - {name: CONCLAVE_RESTORE, value: {{ quote . }}}
            {{- end }}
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
            periodSeconds: 5
            failureThreshold: 180
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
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
