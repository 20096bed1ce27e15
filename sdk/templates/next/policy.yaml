# What each role may do. The nodes enforce this, so a guest gains nothing by tampering with the page.
# Whatever is not listed is denied. `npm run dev` applies this file each time you save it.
keep: {chat: 100}   # late joiners see the last 100 messages
reserve: 10%   # guests cannot fill the room
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: [phase, round, result/*, seat/*, voted/*, vote/$user]   # not the votes of the others
    claim: {key: seat/*, max_keys: 1}   # one seat for each user, in all tabs together
    write:
      - {key: vote/$user, value: ['1', '2', '3', '5', '8', '13', '21', '?'], while: {phase: voting}}
      - {key: voted/$user, value: true, while: {phase: voting}}
    send:
      - {topic: chat, value: {max_length: 500}}   # with a value, only messages that a host can delete
      - ~presence
    receive: [chat, ~presence]
