# The node's settings. Each line is a flag of `conclave serve`, and paths are relative to this directory.
# Restart the node after a change.
id: ${id}
data: ${state}/data
# A stopping node needs up to a minute to hand its clients over. Its supervisor must wait longer than this.
stop-timeout: 90s

# Clients connect over HTTPS. The node obtains and renews its certificate itself.
http: 0.0.0.0:443
http-advertise: ${host}:443
acme-domain: ${host}
acme-url: ${acme}
acme-dir: ${state}/acme
acme-email: ${email}
# Android 9 and older, and some health checks, do not speak TLS 1.3.
tls-min: "1.2"

# Every caller needs a token. cors-origin lists the origins of the pages that may connect.
auth: jwt
keys: keys.yaml
cors-origin: ${origins}
monitor-secret-file: monitor.secret

# These files apply when the node starts. After you edit them, run `conclave apply`.
policy: policy.yaml
webhooks: webhooks

# The node keeps a day of hourly backups, and older ones by day and by week. With s3://BUCKET/PREFIX they leave the machine.
backup-dir: ${backups}
backup-keep-daily: 7
backup-keep-weekly: 4

# Only nodes with a certificate from this cluster's own authority can connect to the peer port.
cert: node.pem
peer: 0.0.0.0:7500
peer-advertise: ${host}:7500
# With an empty data directory, the node bootstraps a new cluster of this size. With 0, it only joins an existing one.
bootstrap-expect: ${nodes}
join: ${join}
