# Moderation. Everybody sees who is muted; only moderators change it; muted users cannot write to the chat.
reserve: 10%
roles:
  moderator: {all: true}
  guest:
    join: true
    read: [chat/*, mod/*]
    create: {key: chat/*, value: {max_length: 500}, while: {mod/muted/$user: null}}
