import { useEffect, useState } from 'react'
import { useCaller, useMay } from './caller.js'
import { isUp, useCluster } from './cluster/status.js'
import { clock, some } from './format.js'
import { signOut } from './new-token.js'
import { link } from './route.js'
import { useSignal } from './signal.js'
import { nodeAnswers } from './api.js'
import { token } from './token.js'
import { Text } from './ui/text.js'

export interface Page {
  page: string
  title: string
}

interface Props {
  pages: Page[]
  current?: string
  acting: boolean
  setActing(on: boolean): void
}

/** The top of every page: where to go, how the nodes are, who looks, and whether they may change something. */
export function Bar({ pages, current, acting, setActing }: Props) {
  const mayAct = useMay('inspect')
  const warnings = useCluster().data?.warnings?.length ?? 0
  return (
    <header className={acting ? 'bar acting' : 'bar'}>
      <span className="brand">
        <img src="icon.svg" alt="" width="26" height="26" />
        Conclave
      </span>
      <nav aria-label="Pages">
        {pages.map(({ page, title }) => (
          <a key={page} href={link(page)} aria-current={page === current ? 'page' : undefined}>
            {title}
            {page === 'cluster' && warnings > 0 && (
              <span className="warnings" title={some(warnings, 'warning')} aria-hidden="true">
                {warnings}
              </span>
            )}
          </a>
        ))}
        <ManualLink />
      </nav>
      <Nodes />
      <User />
      {mayAct && (
        <button type="button" role="switch" className="switch" aria-checked={acting} onClick={() => setActing(!acting)}>
          Allow changes
        </button>
      )}
    </header>
  )
}

/** A node with --no-docs serves no manual, and then the link is left out. */
function ManualLink() {
  const [isServed, setServed] = useState(false)
  useEffect(() => {
    fetch('../docs/', { method: 'HEAD' }).then(
      response => setServed(response.ok),
      () => undefined,
    )
  }, [])
  if (!isServed) return null
  return (
    <a href="../docs/" target="_blank" rel="noreferrer">
      Manual
    </a>
  )
}

function Nodes() {
  const cluster = useCluster().data
  const known = useSignal(nodeAnswers)
  return (
    <ul className="nodes" aria-label="Nodes">
      {known &&
        cluster?.members.map(member => (
          <li key={member.id} className={!isUp(member) ? 'down' : member.leader ? 'leads' : undefined}>
            <Text>{member.id}</Text>
            {!isUp(member) ? ' is down' : member.leader && ' leads'}
          </li>
        ))}
    </ul>
  )
}

function User() {
  const { user, expires_at, tokens } = useCaller()
  if (!useSignal(token) || !tokens) return null
  return (
    <span className="user">
      <span title={expires_at && `The token ends at ${clock(expires_at)}`}>
        <Text>{user ?? 'Monitoring'}</Text>
      </span>
      <button type="button" className="quiet" onClick={signOut}>
        Sign out
      </button>
    </span>
  )
}
