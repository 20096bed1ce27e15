# Seats. Guests take a free seat and give it back. They sign up for a talk in their own name only.
reserve: 10%
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: true
    claim: seat/*
    create: {key: talk/*, value: $user}
    send: ~presence
    receive: ~presence
