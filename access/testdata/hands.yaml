# Raised hands, one per peer: a user with two tabs has two.
reserve: 10%
roles:
  host: {all: true}
  guest: {join: true, peers: true, read: [hand/*, speaker], write: {key: hand/$peer, value: true}}
