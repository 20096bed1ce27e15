# The section "Kubernetes" of deploy/README.md explains the secrets, upgrades and scaling.

# For the `condition` of a parent chart. This chart ignores it.
enabled: true
# The name of all objects. The default is that of the release, with "-conclave" unless it contains that word.
fullnameOverride: ""

image:
  # Build deploy/docker/Dockerfile and push it to your registry.
  repository: conclave
  # The default is the chart's appVersion.
  tag: ""
  # Such as sha256:…. It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # The names of secrets with credentials for the registry.
  pullSecrets: []

# The number of nodes. Before you reduce it, remove the highest nodes with `conclave cluster remove`.
replicas: 3
# The number of nodes that bootstrap the cluster at its first start. For a new installation, set it to `replicas`.
bootstrapExpect: 3

auth:
  # If this is false, every caller that the network policy admits may do everything.
  enabled: true
  # A secret with keys.yaml, the files that it names, policy.yaml and monitor.secret. The default is NAME-access.
  existingSecret: ""

tls:
  # A secret with the output of `conclave cert new`: ca.crt, and POD.pem for each pod. The default is NAME-certs.
  existingSecret: ""
  # The oldest TLS version that clients may use. The default is "1.3", or "1.2" with httpRoute, because Envoy Gateway
  # before July 2026 speaks only that version to backends.
  minVersion: ""
  certManager:
    # Let cert-manager 1.15 or later issue and renew the certificates, instead of using an existing secret.
    enabled: false
    # An issuer that can sign an intermediate CA, as {name, kind, group}. The default is a self-signed root CA.
    issuerRef: {}
    # How many pods get a certificate. Scaling up to this number restarts no pod.
    nodes: 5
    # Additional host names under which clients reach the nodes.
    dnsNames: []
    # While you replace the CA: a secret whose tls.crt has another CA that the nodes also trust. Copy the secret
    # NAME-ca, and name the copy here. Then delete the original, renew the certificates (cmctl renew), and unset this.
    alsoTrustSecret: ""

# The web origins whose pages may connect, such as https://app.example.com.
corsOrigins: []
# The networks (CIDR) of HTTP proxies, such as the ingress controller, whose X-Forwarded-For header is trusted.
trustedProxies: []
# The networks (CIDR) of TCP load balancers that send the PROXY protocol. They must not contain your pods.
proxyProtocol: []
# How long idle HTTP connections stay open. It must exceed the keep-alive time of your load balancer.
idleTimeoutSeconds: 120

# How long a terminating pod keeps voting while the majority needs it.
stopWaitSeconds: 900
# How long it then keeps serving, so that the service and load balancers notice that it is leaving.
drainDelaySeconds: 15
# How long it may take after that to stop. It hands its clients over to the other pods within two thirds of this time.
stopTimeoutSeconds: 90
# How long a new pod must be ready before an update replaces the next one.
minReadySeconds: 10

service:
  type: ClusterIP
  port: 7400
  # The default for a LoadBalancer is Local, because with Cluster the nodes cannot see the clients' addresses.
  externalTrafficPolicy: ""
  annotations: {}

ingress:
  enabled: false
  className: ""
  host: ""
  # The secret with the certificate that browsers see. If it is empty, the controller uses its default certificate.
  tlsSecret: ""
  # Add the ServersTransport with which Traefik 3.4 or later verifies the nodes. It is also added if className contains
  # "traefik", or if className is empty and the cluster has Traefik's resources.
  traefik: false
  # For ingress-nginx: the nodes speak HTTPS, and WebSockets stay open for long. Others need their own annotations.
  annotations:
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS
    nginx.ingress.kubernetes.io/proxy-buffering: "off"
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"

# An HTTPRoute with a BackendTLSPolicy, for the Gateway API 1.4 or later.
httpRoute:
  enabled: false
  # The gateways, as {name, namespace, sectionName}.
  parentRefs: []
  hostnames: []
  # A config map with the ca.crt that verifies the nodes. The default is NAME-ca. Create it with
  #   kubectl create configmap conclave-ca -n conclave --from-file certs/ca.crt
  caConfigMap: ""

# Each node writes scheduled backups. Without a url, they stay in the cluster. To save one outside of it, run
#   kubectl port-forward -n conclave conclave-0 7600   # and in a second terminal:
#   conclave snapshot save rooms.backup --server localhost:7600 --ca certs/ca.crt --operator-key operator.key
backups:
  enabled: true
  every: 1h
  keep: 24
  # Also keep the last backup of this number of days and weeks.
  keepDaily: 7
  keepWeekly: 4
  # Write them to object storage: s3://BUCKET/PREFIX, optionally with ?endpoint=URL&region=NAME.
  url: ""
  # A secret with the AWS_* variables. The default is NAME-backups, which a pod with a cloud role does not need.
  existingSecret: ""
  # A claim that all pods can mount (ReadWriteMany). By default, each node uses its data volume.
  existingClaim: ""
  # The backup from which empty nodes bootstrap: an s3:// URL, or a path in the pods. See docs/backups.md.
  restore: ""

# Where each node keeps its data, under /data. A restore uses a new directory, so the old data stays. It can change only
# while replicas is 0. Keep the value for good: without it, a new installation would return to the old data.
dataDirectory: node

# Only for `helm template`: a pod that runs `conclave recover` on a stopped pod's volume. See docs/lost-majority.md.
recover:
  pod: ""
  # Without this, it only reports what the volume has.
  confirm: false

serviceAccount:
  create: false
  # With create, the default is NAME.
  name: ""
  annotations: {}

serviceMonitor:
  # This needs the Prometheus Operator.
  enabled: false
  interval: 15s
  # The labels by which your Prometheus selects service monitors.
  labels: {}

podDisruptionBudget:
  enabled: true

networkPolicy:
  enabled: true
  # Who may reach the client port. With an ingress, a route or a service of another type than ClusterIP, everybody may.
  clients:
    - podSelector:
        matchLabels: {conclave-client: "true"}
  # Who may reach the admin port. For a load balancer's health checks, add an ipBlock with its subnet.
  monitoring:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}

# Kubernetes does not allow changing these after the installation.
persistence:
  size: 20Gi
  storageClass: ""

# The default limits of the rooms are derived from the memory limit.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# No two pods run in the same domain of this node label, because they would fail together. "" allows it.
# Pods also prefer different zones, in addition to any topologySpreadConstraints.
antiAffinityTopologyKey: kubernetes.io/hostname
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
# Beside Istio, add sidecar.istio.io/inject: "false", because the nodes must connect directly.
podLabels: {}

# On OpenShift, which refuses a fixed user id, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# Every flag of `conclave serve` has a variable, such as {name: CONCLAVE_LOG_FORMAT, value: json}. It overrides the
# chart's own. The pod's grace period covers the durations of a stop that you set here, unless they use valueFrom.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
