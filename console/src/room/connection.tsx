import type { ConclaveError, Status } from '@conclave/client'
import { createRoomHooks } from '@conclave/react'
import { useEffect } from 'react'
import useSWRImmutable from 'swr/immutable'
import { server } from '../api.js'
import { signalOf, useSignal } from '../signal.js'
import { token } from '../token.js'
import { Boundary } from '../ui/boundary.js'
import { readCopy } from './copy.js'
import type { RoomWatch } from './watch.js'

const { RoomProvider, useRoom } = createRoomHooks()

const visible = signalOf(document, 'visibilitychange', () => !document.hidden)

/** Observes a room while the tab can be seen. An observer is no peer: nobody sees it, and it keeps no room open. */
export function Connection({ watch }: { watch: RoomWatch }) {
  const bearer = useSignal(token)
  if (!useSignal(visible)) return <Waits watch={watch} status="connecting" />
  return (
    <Boundary key={bearer} instead={error => <Waits watch={watch} status="closed" error={error as ConclaveError} />}>
      <RoomProvider
        room={watch.name}
        servers={[server]}
        token={bearer || undefined}
        observe
        fallback={error => <Waits watch={watch} status="connecting" error={error} />}
      >
        <Follows watch={watch} />
      </RoomProvider>
    </Boundary>
  )
}

function Follows({ watch }: { watch: RoomWatch }) {
  const room = useRoom()
  useEffect(() => watch.follow(room), [watch, room])
  return null
}

/** If an attempt to connect has failed, the page shows the node's own copy meanwhile. */
function Waits({ watch, status, error }: { watch: RoomWatch; status: Status; error?: ConclaveError }) {
  useEffect(() => watch.waits(status, error), [watch, status, error])
  const failed = status === 'connecting' && error
  const copy = useSWRImmutable(failed ? ['copy', watch.name, error] : null, () => readCopy(watch.name)).data
  useEffect(() => copy && watch.showCopy(copy, error), [watch, copy, error])
  return null
}
