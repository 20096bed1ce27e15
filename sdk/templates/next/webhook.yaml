# Where the nodes deliver the state of each table. `npm run dev` uses this file too, with a local URL.
url: https://your.app/api/webhook
key: webhook
# Tables are persistent rooms, which may not end for months. session.changed arrives at most once a minute.
events: [session.changed, session.ended]
