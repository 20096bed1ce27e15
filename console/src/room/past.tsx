import { EndedSession, forgets, useSessions } from '../rooms/sessions.js'
import { Card, Empty } from '../ui/parts.js'
import { idOf, Refused, useRefusals } from './refusals.js'

/** What the nodes remember of a room that has no session now. `seen`: the page still shows the last one's timeline. */
export function Past({ room, seen }: { room: string; seen: boolean }) {
  const sessions = useSessions({ room }).data?.sessions
  const refusals = useRefusals(room)?.refusals ?? []
  return (
    <>
      {!seen && sessions?.length === 0 && (
        <div className="card">
          <Empty title="This room has no session">
            This node remembers no earlier one. The room appears here as soon as somebody joins or opens it.
          </Empty>
        </div>
      )}
      {sessions?.map(session => (
        <EndedSession key={session.session} session={session} />
      ))}
      {!seen && refusals.length > 0 && (
        <Card title="Refused writes">
          {refusals.toReversed().map(refused => (
            <Refused key={idOf(refused)} refused={refused} />
          ))}
        </Card>
      )}
      <p className="footer">{forgets}</p>
    </>
  )
}
