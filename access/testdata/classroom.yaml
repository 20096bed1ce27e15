# A classroom. Only the student who has the pen may change the board.
reserve: 10%
roles:
  teacher: {all: true}
  student:
    join: true
    read: [lesson/*, board, pen, answer/$user/*, group/$group/*]
    write:
      - {key: answer/$user/*, max_keys: 20, value: {max_length: 1000}}
      - {key: group/$group/*, max_keys: 50, value: {max_length: 1000}}
    create: {key: board, value: {items: {min: 0, max: 100}, max_items: 1000}, while: {pen: $user}}
    change: {key: board, value: {items: {min: 0, max: 100}, max_items: 1000}, while: {pen: $user}}
