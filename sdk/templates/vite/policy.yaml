# What each role may do. The servers check it, so a changed page gains nothing. What is not listed is denied.
# `npm run dev` applies this file each time you save it.
reserve: 10%   # guests cannot fill the room
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: true
    # For usePresence: publish one's own cursor, in percent of the page, and see those of the others.
    send: {topic: ~presence, value: {fields: {x: {min: 0, max: 100}, y: {min: 0, max: 100}}, nullable: true}}
    receive: ~presence
    claim: {key: seat/*, max_keys: 1, value: [$user, true]}   # take one free seat, and give it back
    write:
      - {key: vote/$user, value: [Pizza, Soup, Salad]}   # only one's own vote, and only one of these
