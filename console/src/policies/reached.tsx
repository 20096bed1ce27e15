// Says which of a draft's limits its rooms have reached already, before it is set.
import { useId } from 'react'
import useSWR, { type SWRResponse } from 'swr'
import { bytes, count } from '../format.js'
import type { PolicyCheck } from '../shapes.js'
import { checkPolicy } from './reads.js'

type Reached = NonNullable<PolicyCheck['reached']>

/** The id keeps a dialog from showing what an earlier one has read. */
export const useReached = (rooms: string, text: string): SWRResponse<Reached, Error> =>
  useSWR(['reached', useId()], async () => (await checkPolicy(text, rooms)).reached ?? [], { refreshInterval: 5000 })

const effects = {
  rooms: 'Users can open no new room.',
  bytes: 'Users can add no data.',
  peers: 'No further user can join.',
}

export function ReachedWarning({ reached = [] }: { reached?: Reached }) {
  return reached.map(({ limit, max, actual }) => {
    const format = limit === 'bytes' ? bytes : count
    return (
      <p key={limit} className="note warn" role="status">
        <strong>{effects[limit]}</strong> The limit of <code>{limit}</code> leaves them {format(max)}, and the present
        use is {format(actual)}.
      </p>
    )
  })
}
