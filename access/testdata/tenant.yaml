# A tenant of a SaaS product, set for the rooms acme:*
reserve: 10%
roles:
  owner: {all: true}
  member:
    join: true
    peers: true
    read: true
    write: [{store: docs}, cursor/$user]
    lock: {store: docs}
    send: ~presence
    receive: ~presence
  viewer: {observe: true, read: {store: docs}}
