import { notBlank } from '@/lib/forms'
import { useCan, useMessages } from '@/lib/hooks'

/** The policy makes the nodes keep this topic's last messages, so late joiners see them too. */
export function Chat() {
  const { messages, send, remove } = useMessages('chat')
  const [canSend, canDelete] = [useCan('send', 'chat'), useCan('delete_message', 'chat')]
  return (
    <section className="panel chat">
      <h2>Chat</h2>
      <div role="log">
        <ul>
          {messages.map(({ id, data, from }) => (
            <li key={id}>
              {/* The policy lets a host send any JSON, and React throws if it is given an object. */}
              <span><b>{from.name}</b> {typeof data === 'string' && data}</span>
              {canDelete && <button type="button" className="link" onClick={() => remove(id)}>Delete</button>}
            </li>
          ))}
        </ul>
      </div>
      <form action={form => void send(String(form.get('text')))}>
        <input name="text" aria-label="Message" placeholder="Message" maxLength={500} autoComplete="off" {...notBlank} />
        <button type="submit" disabled={!canSend}>Send</button>
      </form>
    </section>
  )
}
