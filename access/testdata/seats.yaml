# Seats. Guests take one free seat and give it back. They sign up for a talk in their own name only.
reserve: 10%
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: true
    claim: {key: seat/*, max_keys: 1, value: [$user, true]}
    create: {key: talk/*, value: $user}
    send: {topic: ~presence, value: {fields: {x: {min: 0, max: 100}, y: {min: 0, max: 100}}, nullable: true}}
    receive: ~presence
