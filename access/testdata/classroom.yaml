# A classroom. Only the student who has the pen may change the board.
reserve: 10%
roles:
  teacher: {all: true}
  student:
    join: true
    read: [lesson/*, board, pen, answer/$user/*, group/$group/*]
    write: [{key: answer/$user/*, max_keys: 20}, {key: group/$group/*, max_keys: 50}]
    create: {key: board, while: {pen: $user}}
    change: {key: board, while: {pen: $user}}
