import { notBlank } from '@/lib/forms'

export function NameForm(props: { action: (form: FormData) => Promise<void>; button: string; name?: string }) {
  return (
    <main className="panel narrow">
      <div className="fan" aria-hidden>
        {['3', '5', '8'].map(card => <span key={card} className="card">{card}</span>)}
      </div>
      <h1>Planning poker</h1>
      <p>Estimate together. Every vote stays secret until the host reveals the cards.</p>
      <form action={props.action}>
        <input name="name" aria-label="Your name" placeholder="Your name" defaultValue={props.name} {...notBlank} />
        <button type="submit" className="primary">{props.button}</button>
      </form>
    </main>
  )
}
