# Raised hands, one per peer: a user with two tabs has two.
reserve: 10%   # guests cannot fill the room; needs 0.5.0
roles:
  host: {all: true}
  guest: {join: true, read: hand/*, write: hand/$peer}
