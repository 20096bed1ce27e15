// Everything that changes something goes through this file: a button that exists only while changes are allowed, and a dialog
// that says what will happen. The dialog belongs to the page, so it stays when the row of its button moves or goes.
import type { Retry } from '@conclave/client'
import {
  createContext,
  type FormEvent,
  type ReactNode,
  type SyntheticEvent,
  useContext,
  useEffect,
  useId,
  useRef,
  useState,
} from 'react'
import { useSWRConfig } from 'swr'
import { refusal } from '../api.js'
import { sentence } from '../format.js'
import { findDuplicate } from '../json.js'
import { addressRefusal, renewChecked } from '../new-token.js'
import { Signal, useSignal } from '../signal.js'
import { pastedToken, signIns, token } from '../token.js'
import { hasTyped } from '../unsaved.js'
import { Boundary } from './boundary.js'
import { Failure, Field } from './parts.js'
import { printable, Text } from './text.js'

interface Acting {
  on: boolean
  /** Without a dialog, it removes the one that is shown. */
  show(dialog?: ReactNode): void
}

const ActingContext = createContext<Acting>({ on: false, show() {} })

export const useActing = (): boolean => useContext(ActingContext).on

type ActError = Error & { retry?: Retry }

// An act may end after its dialog was closed, or on another page. A failure then stays until it is dismissed.
const lastSuccess = new Signal<{ text: string } | undefined>(undefined)
const lateFailures = new Signal<readonly { title: ReactNode; error: ActError }[]>([])
signIns.subscribe(() => lateFailures.set([]))

export function Acts({ on, place, children }: { on: boolean; place: string; children: ReactNode }) {
  const [dialog, show] = useState<ReactNode>()
  // biome-ignore lint/correctness/useExhaustiveDependencies: a dialog ends with its page
  useEffect(() => {
    if (!hasTyped.get()) show(undefined)
  }, [place])
  const success = useSignal(lastSuccess)
  const [failure, ...later] = useSignal(lateFailures)
  useEffect(() => {
    const timer = success && setTimeout(() => lastSuccess.set(undefined), 6000)
    return () => clearTimeout(timer)
  }, [success])
  return (
    <ActingContext value={{ on, show }}>
      {/* It comes first, so that the Tab key reaches it before a long list. */}
      <div className="toast">
        {failure && (
          <div className="note bad" role="alert">
            <h2>{failure.title}</h2>
            <p>
              <Outcome error={failure.error} />
            </p>
            <button type="button" onClick={() => lateFailures.set(later)}>
              Dismiss
            </button>
          </div>
        )}
        {!dialog && <AddressRefusal />}
        <div role="status">{success && <p>{printable(success.text)}</p>}</div>
      </div>
      {children}
      {on && dialog && <Boundary instead={error => <Failure error={error} />}>{dialog}</Boundary>}
    </ActingContext>
  )
}

function AddressRefusal() {
  const error = useSignal(addressRefusal)
  if (!error) return null
  return (
    <div className="note bad" role="alert">
      <p>
        <strong>The token in the URL was not accepted.</strong> <Text>{sentence(error.message)}</Text>
      </p>
      <button type="button" onClick={() => addressRefusal.set(undefined)}>
        Dismiss
      </button>
    </div>
  )
}

/** Says why an act has failed, and whether it may have changed something all the same. */
function Outcome({ error: { message, retry } }: { error: ActError }) {
  return (
    <>
      {retry === 'unknown' && <strong>The outcome is unknown. </strong>}
      {retry === 'safe' && <strong>This was not done. </strong>}
      <Text>{sentence(message)}</Text>
      {retry === 'unknown' && ' It may have been done, or may still be done. Look before you try again.'}
    </>
  )
}

interface ButtonProps {
  opens: ReactNode
  /** What it acts on. Those who cannot see its row hear this after the text of the button. */
  on?: string
  kind?: 'primary' | 'danger'
  disabled?: boolean
  children: string
}

export function ActButton({ opens, on, kind, disabled, children }: ButtonProps) {
  const acting = useContext(ActingContext)
  if (!acting.on) return null
  return (
    <button
      type="button"
      className={`act ${kind ?? ''}`}
      aria-label={on && `${children}: ${printable(on)}`}
      disabled={disabled}
      onClick={() => acting.show(opens)}
    >
      {children}
    </button>
  )
}

export interface AskProps {
  title: ReactNode
  /** The text of the button that does it. */
  confirm: string
  /** It ends something. */
  danger?: boolean
  wide?: boolean
  disabled?: boolean
  /** What an attempt rests on. When that changes, the reason for an earlier refusal no longer applies, and goes. */
  basis?: unknown
  /** Does it, and returns a sentence that says so. `field` has the texts of the dialog's inputs; names are trimmed. */
  run(field: (name: string) => string): Promise<string>
  children: ReactNode
}

/** Asks once, does it, and stays open with the reason if the node refuses. */
export function Ask({ title, confirm, danger, wide, disabled, basis, run, children }: AskProps) {
  const { show } = useContext(ActingContext)
  const { mutate } = useSWRConfig()
  const id = useId()
  const dialog = useRef<HTMLDialogElement>(null)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState<ActError>()
  const [mayBeDone, setMayBeDone] = useState(false)
  const [warned, setWarned] = useState(false)
  const needsToken = !!useSignal(refusal)
  useEffect(() => {
    dialog.current?.showModal()
    return () => hasTyped.set(false)
  }, [])
  // biome-ignore lint/correctness/useExhaustiveDependencies: it runs for each new basis
  useEffect(() => {
    const forgetRefusal = () => setError(error => (error?.retry === 'unknown' ? error : undefined))
    forgetRefusal()
    return token.subscribe(forgetRefusal) // a renewed token is a new basis too
  }, [basis])

  const typed = ({ target }: FormEvent) => {
    if ((target as Element).matches('textarea, input:not([type=checkbox])')) hasTyped.set(true)
    setWarned(false)
  }
  const askFirst = (cancel: SyntheticEvent) => {
    if (!hasTyped.get() || warned || busy) return
    cancel.preventDefault()
    setWarned(true)
  }

  const submit = async (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    if (busy) return
    const field = fieldsOf(event.currentTarget)
    setBusy(true)
    setError(undefined)
    addressRefusal.set(undefined)
    lastSuccess.set(undefined) // it would look like the outcome of this act
    try {
      if (needsToken) await renewChecked(pastedToken(field('token')))
      lastSuccess.set({ text: await run(field) })
      dialog.current?.close()
    } catch (thrown) {
      const error = thrown as ActError
      if (!dialog.current?.open) lateFailures.set([...lateFailures.get(), { title, error }])
      if (error.retry === 'unknown') setMayBeDone(true)
      setError(error)
    }
    setBusy(false)
    void mutate(() => true) // reads again all that is shown
  }

  return (
    <dialog
      ref={dialog}
      className={wide ? 'wide' : undefined}
      aria-labelledby={id}
      onCancel={askFirst}
      onClose={() => show()}
    >
      <form className="form" onSubmit={submit} onInput={typed}>
        <h2 id={id}>{title}</h2>
        {children}
        <footer>
          {error && (
            <p className="note bad" role="alert">
              <Outcome error={error} />
              {mayBeDone && error.retry !== 'unknown' && <strong> Your earlier attempt may have worked.</strong>}
            </p>
          )}
          <AddressRefusal />
          {needsToken && (
            <Field
              label="New token"
              hint="Yours has expired or is refused. Run conclave console with --print, and paste what it prints."
            >
              <input name="token" type="password" required autoComplete="off" />
            </Field>
          )}
          {warned && (
            <p className="note warn" role="alert">
              What you have typed is not saved. Press Esc again to discard it.
            </p>
          )}
          <div className="buttons">
            <button type="button" onClick={() => dialog.current?.close()}>
              {busy || mayBeDone ? 'Close' : 'Cancel' /* what was sent cannot be taken back */}
            </button>
            <button
              type="submit"
              className={danger ? 'primary danger' : 'primary'}
              disabled={disabled && !needsToken}
              aria-busy={busy}
            >
              {confirm}
            </button>
          </div>
        </footer>
      </form>
    </dialog>
  )
}

/**
 * The first click may have put another control under the pointer, or changed what this one does. So no control takes
 * the second click of a double click.
 */
export function ignoreSecondClick(click: MouseEvent): void {
  if (click.detail <= 1 || !(click.target as Element).closest('button, a, .check')) return
  click.preventDefault()
  click.stopPropagation()
}

/** A pasted name often has a space at its end, and would then name something else. A longer text stays as it is. */
function fieldsOf(form: HTMLFormElement): (name: string) => string {
  const texts = new FormData(form)
  return name => {
    const [text, control] = [String(texts.get(name) ?? ''), form.elements.namedItem(name)]
    if (!(control instanceof HTMLInputElement)) return text
    if (control.required && !text.trim()) throw new Error('A name must have more than spaces.')
    return text.trim()
  }
}

/** Trims a typed name. The one that the field has begun with is a stored name, and stays exact. */
export const typedName = (text: string, first?: string | null): string => (text === first ? text : text.trim())

/** Returns a text that is JSON, or throws an error that says where it is not. */
export function checkedJson(text: string): string {
  try {
    JSON.parse(text)
  } catch (error) {
    throw new Error(`This is not JSON. A string needs "quotes". ${(error as Error).message}`)
  }
  // The node refuses this too, but counts from the start of the request, which has more than the typed text.
  const duplicate = findDuplicate(text)
  if (!duplicate) return text
  const lines = text.slice(0, duplicate.index).split('\n')
  const place = `line ${lines.length}, column ${[...lines.at(-1)!].length + 1}`
  throw new Error(`The field ${JSON.stringify(duplicate.name)} stands twice in one object. See ${place}.`)
}
