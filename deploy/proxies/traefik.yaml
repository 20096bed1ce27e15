tls:
  options:
    http1:
      alpnProtocols: [http/1.1, acme-tls/1]
      # Nothing is inherited from `default`. Copy its other options here,
      # above all this one:
      # clientAuth: {caFiles: [/etc/ssl/clients.crt], clientAuthType: RequireAndVerifyClientCert}
http:
  routers:
    conclave:
      rule: Host(`rooms.example.com`) && PathPrefix(`/conclave/`)
      entryPoints: [websecure]
      tls: {certResolver: acme, options: http1}
      middlewares: [conclave-prefix]
      service: conclave
  middlewares:
    conclave-prefix:
      stripPrefix: {prefixes: [/conclave]}
  services:
    conclave:
      loadBalancer:
        serversTransport: conclave
        healthCheck: {path: /readyz, port: 7600, interval: 2s, timeout: 1s}
        servers:
          - url: https://n1.internal:7400
          - url: https://n2.internal:7400
          - url: https://n3.internal:7400
  serversTransports:
    conclave:
      rootCAs: [/etc/conclave/ca.crt]
      serverName: localhost   # the certificate of each node has this name
