# A secret poll. One final vote per user, only while the poll is open.
reserve: 10%
roles:
  host: {all: true}
  guest:
    join: true
    read: [poll/*, vote/$user]
    create: {key: vote/$user, value: ['yes', 'no'], while: {poll/state: open}}
