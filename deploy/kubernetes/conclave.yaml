# Three nodes in Kubernetes. They need an image and two secrets: see deploy/README.md.
#   kubectl apply -n conclave -f deploy/kubernetes/conclave.yaml
# "make manifest" generates this file from the Helm chart in deploy/helm.
---
# Source: conclave/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: conclave
  labels:
    app.kubernetes.io/name: conclave
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: conclave
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7500}] # the other nodes
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: conclave
    - ports: [{port: 7400}] # your app's servers
      from:
        - podSelector:
            matchLabels:
              conclave-client: "true"
    - ports: [{port: 7600}] # Prometheus
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring

---
# Source: conclave/templates/poddisruptionbudget.yaml
# When machines are drained, only one pod is evicted at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: conclave
  labels:
    app.kubernetes.io/name: conclave
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: conclave

---
# Source: conclave/templates/services.yaml
# Nodes find each other through this service. It lists pods before they are ready, because they become ready together.
# HTTP backends connect to the names that it gives the pods.
apiVersion: v1
kind: Service
metadata:
  name: conclave-peers
  labels:
    app.kubernetes.io/name: conclave
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: conclave
  ports:
    - {name: peer, port: 7500}
    - {name: https, port: 7400}
    - {name: admin, port: 7600}
---
# Source: conclave/templates/services.yaml
# WebSocket clients connect here, and reach only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: conclave
  labels:
    app.kubernetes.io/name: conclave
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: conclave
  ports:
    - {name: https, port: 7400, targetPort: 7400, appProtocol: https}

---
# Source: conclave/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: conclave
  labels:
    app.kubernetes.io/name: conclave
spec:
  serviceName: conclave-peers
  replicas: 3
  # The first start needs all pods at once. An update may then end a pod while another is down: see CONCLAVE_STOP_WAIT.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      app.kubernetes.io/name: conclave
  template:
    metadata:
      labels:
        app.kubernetes.io/name: conclave
    spec:
      # Longer than CONCLAVE_STOP_WAIT, CONCLAVE_DRAIN_DELAY and CONCLAVE_STOP_TIMEOUT together.
      terminationGracePeriodSeconds: 1035
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Only a preference, so that pods also run in clusters with fewer zones, or without this label.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: conclave
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: "kubernetes.io/hostname"
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: conclave
      containers:
        - name: conclave
          image: "conclave:0.19.0"
          imagePullPolicy: IfNotPresent
          args: [serve]
          env:
            - name: CONCLAVE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: CONCLAVE_DATA, value: /data/node}
            - {name: CONCLAVE_HTTP, value: "0.0.0.0:7400"}
            - {name: CONCLAVE_HTTP_ADVERTISE, value: "$(CONCLAVE_ID).conclave-peers.$(NAMESPACE).svc:7400"}
            - {name: CONCLAVE_PEER, value: "0.0.0.0:7500"}
            - {name: CONCLAVE_PEER_ADVERTISE, value: "$(CONCLAVE_ID).conclave-peers.$(NAMESPACE).svc:7500"}
            - {name: CONCLAVE_ADMIN, value: "0.0.0.0:7600"}
            # The number of nodes at the first start. It stays as it is when you scale.
            - {name: CONCLAVE_BOOTSTRAP_EXPECT, value: "3"}
            - {name: CONCLAVE_JOIN, value: "conclave-peers.$(NAMESPACE).svc:7500"}
            - {name: CONCLAVE_CERT, value: "/certs/$(CONCLAVE_ID).pem"}
            - {name: CONCLAVE_TLS_MIN, value: "1.3"}
            # A node does not start without these files.
            - {name: CONCLAVE_AUTH, value: jwt}
            - {name: CONCLAVE_KEYS, value: /access/keys.yaml}
            - {name: CONCLAVE_POLICY, value: /access/policy.yaml}
            - {name: CONCLAVE_MONITOR_SECRET_FILE, value: /access/monitor.secret}
            - {name: CONCLAVE_IDLE_TIMEOUT, value: 120s}
            # A terminating pod keeps voting until the others are a majority without it.
            - {name: CONCLAVE_STOP_WAIT, value: 900s}
            # The time in which the service and load balancers notice that the pod is leaving.
            - {name: CONCLAVE_DRAIN_DELAY, value: 15s}
            # The time in which the pod hands its clients over to the others.
            - {name: CONCLAVE_STOP_TIMEOUT, value: 90s}
            - {name: CONCLAVE_BACKUP_DIR, value: /data/backups}
            - {name: CONCLAVE_BACKUP_EVERY, value: 1h}
            - {name: CONCLAVE_BACKUP_KEEP, value: "24"}
            - {name: CONCLAVE_BACKUP_KEEP_DAILY, value: "7"}
            - {name: CONCLAVE_BACKUP_KEEP_WEEKLY, value: "4"}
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
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: conclave-tmp, mountPath: /tmp} # for drill, and for the rescue file
            - {name: certs, mountPath: /certs, readOnly: true}
            - {name: access, mountPath: /access, readOnly: true}
      volumes:
        - {name: conclave-tmp, emptyDir: {}}
        - name: certs
          secret: {secretName: "conclave-certs", defaultMode: 0440}
        - name: access
          secret: {secretName: "conclave-access", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: "20Gi"}}
