# One Conclave node. Start it with: docker compose up -d
name: conclave
services:
  conclave:
    image: ${image}
    pull_policy: ${pull}
    command: [serve, --config, conclave.yaml]
    working_dir: /settings
    env_file: [backups.env]
    environment:
      CONCLAVE_DATA: /data/data # the image's default would override the settings file
    volumes: ["./node:/settings:ro", "state:/data"]
    ports: ["443:443", "7500:7500"]
    sysctls: {net.ipv4.ip_unprivileged_port_start: 443}
    restart: unless-stopped
    healthcheck:
      test: [CMD, /conclave, health, --server, "https://localhost", --ca, ca.crt]
      start_period: 30s
    stop_grace_period: 2m # longer than stop-timeout in conclave.yaml
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits: {nofile: 262144}

networks:
  default:
    # Without this, Docker's proxy relays IPv6 clients, and they all share the limits of one address.
    enable_ipv6: true
    ipam: {config: [{subnet: "fdc0:c1a7:e::/64"}]}

volumes:
  state:
