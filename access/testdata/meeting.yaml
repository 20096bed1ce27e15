# A meeting. The host may do everything. Guests read, chat, and raise their own hand.
reserve: 10%   # guests cannot fill the room
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: true
    write: {key: hand/$peer, value: true}
    send:
      - {topic: chat, value: {max_length: 500}}
      - {topic: ~presence, value: {fields: {x: {min: 0, max: 100}, y: {min: 0, max: 100}}, nullable: true}}   # a cursor
    receive: [chat, mute, ~presence]
