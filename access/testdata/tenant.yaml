# A tenant of a SaaS product, set for the rooms acme:*
limits: {rooms: 40, total_writes_per_s: 500}
reserve: 10%
roles:
  owner: {all: true}
  member:
    join: true
    peers: true
    read: true
    write: [{store: docs, value: {max_length: 10000}}, {key: cursor/$user, value: {min: 0, max: 10000}}]
    lock: {store: docs}
    send: {topic: ~presence, value: {fields: {x: {min: 0, max: 100}, y: {min: 0, max: 100}}, nullable: true}}
    receive: ~presence
  viewer: {observe: true, read: {store: docs}}
