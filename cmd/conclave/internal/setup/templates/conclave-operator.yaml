# Commands such as `conclave cluster status` and `conclave console` read this file when you run them in this directory.
# On the server itself, localhost works even while DNS or the public certificate does not.
server: [${servers}, "https://localhost"]
ca: node/ca.crt
system-ca: true
operator-key: operator.key
keys: node/keys.yaml
