import { useCaller } from '../caller.js'
import { bytes, count } from '../format.js'
import { oneLine } from '../json.js'
import type { Policy, PolicyCheck } from '../shapes.js'
import { ActButton, useActing } from '../ui/acts.js'
import { Card, Empty, ReadFailure } from '../ui/parts.js'
import { printable } from '../ui/text.js'
import { useSettled } from '../ui/time.js'
import { DeletePolicy, SetPolicy } from './acts.js'
import { type Draft, setDraft } from './drafts.js'
import { Editor } from './editor.js'
import { useCheck } from './reads.js'
import { Rights } from './rights.js'

interface Props {
  rooms: string
  patterns: string[]
  choose(rooms: string): void
  /** Absent if these rooms have only a draft. */
  policy?: Policy
  draft?: Draft
  /** The path of the line that has answered the last question. */
  deciding?: string
}

/** One policy as a text and as a table. The node writes the stored policy as YAML, and checks each draft. */
export function Document({ rooms, patterns, choose, policy, draft, deciding }: Props) {
  const acting = useActing()
  const isOnlyExample = useCaller().needs_policy && policy?.rev === 0
  const json = policy && oneLine([policy, 'policy'], Infinity)
  const stored = useCheck(json).data
  const text = draft?.text ?? (stored?.text === json ? stored?.yaml : undefined)
  const { data: check, error } = useCheck(useSettled(text, draft ? 250 : 0))
  const current = text !== undefined && check?.text === text ? check : undefined
  const line = draft ? undefined : current?.rules?.find(({ path }) => path === deciding)?.line
  const edit = (text: string) => {
    const isAsSet = !!policy?.rev && stored?.text === json && text === stored?.yaml
    setDraft(rooms, isAsSet ? undefined : { text, rev: draft?.rev ?? policy?.rev ?? 0 })
  }
  const select = (
    <select aria-label="Rooms of the policy" value={rooms} onChange={event => choose(event.target.value)}>
      {patterns.map(pattern => (
        <option key={pattern} value={pattern}>
          {pattern === '*' ? '* (all rooms)' : printable(pattern)}
        </option>
      ))}
    </select>
  )
  return (
    <div className="policy">
      <Card title="Policy" tools={select}>
        <p className="facts">
          {draft && <strong className="dot warn">Your draft is not set yet</strong>}
          {!!policy?.rev && <span>set at revision {count(policy.rev)}</span>}
          {policy?.rev === 0 && !draft && (
            <span>{isOnlyExample ? 'not set: this text is an example' : 'built in'}</span>
          )}
          {policy?.used && (
            <span>
              uses {count(policy.used.rooms)} rooms, {count(policy.used.peers)} peers, {bytes(policy.used.bytes)}
            </span>
          )}
        </p>
        <ReadFailure error={error} />
        {draft && draft.rev !== (policy?.rev ?? 0) && (
          <div className="note warn" role="status">
            <p>Somebody has changed this policy since you began. Discard your draft to see theirs.</p>
            <button type="button" onClick={() => setDraft(rooms, { ...draft, rev: policy?.rev ?? 0 })}>
              Keep my text
            </button>
          </div>
        )}
        <Editor
          text={text ?? ''}
          check={current}
          deciding={line}
          onChange={acting && text !== undefined ? edit : undefined}
        />
        <Buttons rooms={rooms} policy={policy} draft={draft} check={current} />
      </Card>
      {isOnlyExample && !draft ? (
        <Card title="Who may do what">
          <Empty title="No user may do anything">Without a policy, only servers and operators have rights.</Empty>
        </Card>
      ) : (
        <Rights key={`${!!draft} ${rooms}`} check={current} isDraft={!!draft} deciding={draft ? undefined : deciding} />
      )}
    </div>
  )
}

function Buttons(props: { rooms: string; policy?: Policy; draft?: Draft; check?: PolicyCheck }) {
  const { rooms, policy, draft, check } = props
  return (
    <div className="buttons">
      {draft && (
        <>
          <ActButton
            kind="primary"
            disabled={!check?.policy}
            opens={<SetPolicy rooms={rooms} {...draft} rules={check?.rules ?? []} done={() => setDraft(rooms)} />}
          >
            Set the policy
          </ActButton>
          <button type="button" onClick={() => setDraft(rooms)}>
            Discard the draft
          </button>
        </>
      )}
      {!draft && !!policy?.rev && (
        <ActButton kind="danger" opens={<DeletePolicy rooms={rooms} rev={policy.rev} />}>
          Delete the policy
        </ActButton>
      )}
    </div>
  )
}
