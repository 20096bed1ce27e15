# What each role may do. Anything that is not listed is denied. After you edit this file, run `conclave apply`.
reserve: 10%   # guests cannot fill the room
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: [public/*, user/$user/*]
    write: {key: user/$user/*, max_keys: 20}   # only the guest and the hosts can see these keys
    send: ~presence
    receive: ~presence
