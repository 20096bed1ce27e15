// What a change of the members means for the majority.

/** A member, as far as the majority depends on it. */
export interface Voice {
  voter: boolean
  up: boolean
}

export interface Quorum {
  voters: number
  needed: number
  up: number
  /** How many more voters may fail. Below 0 there is no majority. */
  spare: number
}

export function quorumOf(members: Voice[]): Quorum {
  const voters = members.filter(({ voter }) => voter)
  const needed = Math.floor(voters.length / 2) + 1
  const up = voters.filter(({ up }) => up).length
  return { voters: voters.length, needed, up, spare: up - needed }
}

export interface Verdict {
  level: 'good' | 'warn' | 'bad'
  text: string
}

export function judge(now: Quorum, then: Quorum): Verdict {
  if (then.voters === 0) return { level: 'bad', text: 'No voter would be left. The cluster refuses this.' }
  if (then.spare < 0)
    return { level: 'bad', text: 'Too few voters would respond for a majority. All writes would stop.' }
  if (then.voters === now.voters && then.up === now.up) return { level: 'good', text: 'The majority stays as it is.' }
  if (then.spare === 0)
    return { level: 'warn', text: 'Afterwards no voter may fail: the next failure stops all writes.' }
  const may = `Afterwards ${then.spare} ${then.spare === 1 ? 'voter' : 'voters'} may fail.`
  if (then.voters % 2 === 1) return { level: 'good', text: may }
  return { level: 'warn', text: `${may} ${then.voters} voters bear no more failures than ${then.voters - 1}.` }
}
