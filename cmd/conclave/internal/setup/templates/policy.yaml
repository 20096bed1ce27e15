# What each role may do. Anything that is not listed is denied. After you edit this file, run `conclave apply`.
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: [public/*, user/$user/*]
    write: user/$user/*   # only the guest and the hosts can see these keys
    send: ~presence
    receive: ~presence
