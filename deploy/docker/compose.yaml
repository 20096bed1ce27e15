# Three nodes on one machine, to try Conclave in containers. If the machine fails, all nodes fail: in production run
# each node on its own machine.
# The nodes do not start until the directory access, next to this file, has keys.yaml and policy.yaml: see ../README.md.
name: conclave

x-node: &node
  image: conclave
  pull_policy: never # n1 builds it for all three
  restart: unless-stopped # on-failure would leave the nodes stopped when the Docker daemon restarts
  healthcheck:
    test: [CMD, /conclave, health]
    start_period: 30s
  stop_grace_period: 2m # longer than CONCLAVE_STOP_TIMEOUT
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 262144

# Only containers can reach the peer ports, and only this machine the HTTP ports. These nodes therefore do without
# TLS, but every caller needs a token.
x-env: &env
  CONCLAVE_HTTP: 0.0.0.0:7400
  CONCLAVE_PEER: 0.0.0.0:7500
  CONCLAVE_BOOTSTRAP_EXPECT: "3"
  CONCLAVE_JOIN: n1:7500,n2:7500,n3:7500
  CONCLAVE_AUTH: jwt
  CONCLAVE_KEYS: /access/keys.yaml
  CONCLAVE_POLICY: /access/policy.yaml
  CONCLAVE_TLS: "off"
  CONCLAVE_PEER_TLS: "off"
  CONCLAVE_STOP_TIMEOUT: 90s
  CONCLAVE_RESTORE: # from the shell, if it is set there

services:
  n1:
    <<: *node
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    environment: { <<: *env, CONCLAVE_ID: n1, CONCLAVE_PEER_ADVERTISE: "n1:7500", CONCLAVE_HTTP_ADVERTISE: "127.0.0.1:7400" }
    ports: ["127.0.0.1:7400:7400"]
    volumes: ["n1:/data", "./access:/access:ro"]
  n2:
    <<: *node
    environment: { <<: *env, CONCLAVE_ID: n2, CONCLAVE_PEER_ADVERTISE: "n2:7500", CONCLAVE_HTTP_ADVERTISE: "127.0.0.1:7401" }
    ports: ["127.0.0.1:7401:7400"]
    volumes: ["n2:/data", "./access:/access:ro"]
  n3:
    <<: *node
    environment: { <<: *env, CONCLAVE_ID: n3, CONCLAVE_PEER_ADVERTISE: "n3:7500", CONCLAVE_HTTP_ADVERTISE: "127.0.0.1:7402" }
    ports: ["127.0.0.1:7402:7400"]
    volumes: ["n3:/data", "./access:/access:ro"]

volumes:
  n1:
  n2:
  n3:
