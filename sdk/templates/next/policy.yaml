# What each role may do. The nodes enforce this, so a guest gains nothing by tampering with the page.
# Whatever is not listed is denied. `npm run dev` applies this file each time you save it.
keep: {chat: 100}   # late joiners see the last 100 messages
reserve: 10%   # guests cannot fill the room
roles:
  host: {all: true}
  guest:
    join: existing   # the backend opens a table, and a guest cannot start one that has ended
    peers: true
    read: [open, round, result/*, seat/*, voted/*, vote/$user]   # not the votes of the others
    claim: {key: seat/*, max_keys: 1, value: [$user, true]}   # one seat for each user, in all tabs together
    write:
      - {key: vote/$user, value: ['1', '2', '3', '5', '8', '13', '21', '?'], max_total: 200, while: {open: true}}
      - {key: voted/$user, value: {max_length: 100}, while: {open: true}}
    send:
      - {topic: chat, value: {max_length: 500}}   # with a value, only messages that a host can delete
      - {topic: ~presence, value: {fields: {x: {min: 0, max: 100}, y: {min: 0, max: 100}}, nullable: true}}
    receive: [chat, ~presence]
