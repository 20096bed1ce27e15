import { roomName } from './state.js'

const app = `conclave new my-app
cd my-app
npm install && npm run dev`

const page = (server: string) => `<script type="module">
  import { joinRoom } from '${server}/sdk/client.js'

  const servers = '${server}'
  const room = await joinRoom('${roomName}', { servers, defaults: { lunch: {} } })
  room.subscribe('lunch', votes => console.log(votes))
  await room.update('lunch', { Eve: 'Salad' })
</script>`

/** The lines with which a visitor begins an app. */
export function NextStep({ server }: { server: string }) {
  return (
    <section className="card use" id="use">
      <h2>Use this in your app</h2>
      <div>
        <p>Paste this into any page on localhost. It votes in the poll above.</p>
        <pre>{page(server)}</pre>
      </div>
      <div>
        <p>Or begin with a whole app: React, tokens and a policy.</p>
        <pre>{app}</pre>
        <p>
          <code>--template vanilla</code> writes one HTML file, and <code>--template livekit</code> a video call. In a
          checkout, the program is <code>go run ./cmd/conclave</code>.
        </p>
      </div>
    </section>
  )
}
