# A meeting. The host may do everything. Guests read, chat, and raise their own hand.
reserve: 10%   # guests cannot fill the room
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: true
    write: hand/$peer
    send: [chat, ~presence]
    receive: [chat, mute, ~presence]
