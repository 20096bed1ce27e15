# The keys that sign tokens and webhook deliveries. They must be the same on every node, which reloads this file when it
# changes. The app's key can sign for every role except operator.
keys:
  - {id: app, secret_file: app.secret}
  - {id: operator, public_file: operator.pub, roles: [operator]}
  - {id: webhooks, secret_file: webhooks.secret}
  - {id: ${livekit}, secret_file: livekit.secret, format: livekit}
