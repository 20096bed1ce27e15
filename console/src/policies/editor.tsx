import { useId } from 'react'
import type { PolicyCheck } from '../shapes.js'
import { verbatim } from '../ui/parts.js'
import { printable } from '../ui/text.js'
import { tokens } from './syntax.js'

interface Props {
  text: string
  /** Of exactly this text. */
  check?: PolicyCheck
  /** The line that has answered a question. */
  deciding?: number
  /** Without it, the text can only be read. */
  onChange?(text: string): void
}

/** A plain text field over a copy of its text. Only the copy is visible: it has line numbers and colours. */
export function Editor({ text, check, deciding, onChange }: Props) {
  const id = useId()
  const remarks = [
    ...(check?.problem ? [{ ...check.problem, level: 'bad' }] : []),
    ...(check?.warnings ?? []).map(warning => ({ ...warning, level: 'warn' })),
  ]
  const levelOf = (n: number) => remarks.find(({ line }) => line === n)?.level ?? (n === deciding ? 'good' : undefined)
  return (
    <>
      <div className="editor">
        <div aria-hidden>
          {text.split('\n').map((line, i) => (
            // biome-ignore lint/suspicious/noArrayIndexKey: a line is known by its number
            <div key={i} className={levelOf(i + 1)} data-line={i + 1}>
              {tokens(line).map(({ text, kind }, at) => (
                // biome-ignore lint/suspicious/noArrayIndexKey: the pieces of a line have no other name
                <span key={at} data-kind={kind} data-text={text} />
              ))}
            </div>
          ))}
        </div>
        <textarea
          aria-label="The policy in YAML"
          aria-describedby={id}
          aria-invalid={!!check?.problem}
          value={text}
          readOnly={!onChange}
          onChange={event => onChange?.(event.target.value)}
          {...verbatim}
        />
      </div>
      <div id={id} className="remarks" role="status">
        {remarks.map(({ line, text, level }) => (
          <p key={`${line} ${text}`} className={`note ${level}`}>
            {line > 0 && <strong>Line {line}: </strong>}
            {printable(text)}
          </p>
        ))}
      </div>
    </>
  )
}
