# What each role may do. The servers check it, so a changed page gains nothing. What is not listed is denied.
# `npm run dev` applies this file each time you save it.
reserve: 10%   # guests cannot fill the room
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: true
    send: ~presence   # for usePresence: publish one's own cursor,
    receive: ~presence   # and see those of the others
    claim: {key: seat/*, max_keys: 1}   # take one free seat, and give it back
    write:
      - {key: vote/$user, value: [Pizza, Soup, Salad]}   # only one's own vote, and only one of these
