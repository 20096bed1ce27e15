import { type ReactNode, useEffect, useLayoutEffect, useRef, useState } from 'react'
import { SWRConfig, useSWRConfig } from 'swr'
import { reading, refusal, useRead } from './api.js'
import { Bar, type Page } from './bar.js'
import { CallerContext, useCaller } from './caller.js'
import { ClusterPage } from './cluster/page.js'
import { lastCaller } from './new-token.js'
import { PoliciesPage } from './policies/page.js'
import { RoomPage } from './room/page.js'
import { RoomsPage } from './rooms/page.js'
import { type Route, useRoute } from './route.js'
import type { Caller } from './shapes.js'
import { SignIn } from './sign-in.js'
import { useSignal } from './signal.js'
import { signIns, token } from './token.js'
import { Trouble } from './trouble.js'
import { Acts } from './ui/acts.js'
import { Boundary } from './ui/boundary.js'
import { Empty, Failure } from './ui/parts.js'
import { hasTyped } from './unsaved.js'
import { WebhooksPage } from './webhooks/page.js'

const pages: (Page & { needs: Caller['may'][number]; show: (route: Route) => ReactNode })[] = [
  {
    page: 'rooms',
    title: 'Rooms',
    needs: 'inspect',
    show: ({ name, query }) => (name ? <RoomPage name={name} /> : <RoomsPage query={query} />),
  },
  { page: 'cluster', title: 'Cluster', needs: 'monitor', show: () => <ClusterPage /> },
  { page: 'policies', title: 'Policies', needs: 'operate', show: ({ query }) => <PoliciesPage query={query} /> },
  { page: 'webhooks', title: 'Webhooks', needs: 'operate', show: () => <WebhooksPage /> },
]

/** Begins anew with each sign-in, so that nobody sees what was read with another one. */
export function App() {
  return (
    <SWRConfig key={useSignal(signIns)} value={{ ...reading, provider: () => new Map() }}>
      <Gate />
    </SWRConfig>
  )
}

/** Asks the node who the caller is, and lets in those who may see something. */
function Gate() {
  const { data: caller, error } = useRead<Caller>('/v1/caller')
  useEffect(() => lastCaller.set(caller), [caller])
  useRereadAfterRenewal()
  const refused = useSignal(refusal)
  const keepsText = useSignal(hasTyped) // the dialog then asks for a new token itself
  const failure = refused ?? (!caller && token.get() ? error : undefined)
  if (!keepsText && (failure || caller?.may.length === 0)) return <SignIn failure={failure} caller={caller} />
  if (!caller) {
    return (
      <main className="alone">
        <h1 className="unseen">Conclave</h1>
        <Failure error={error} />
      </main>
    )
  }
  return (
    <CallerContext value={caller}>
      <Console />
    </CallerContext>
  )
}

/** A renewed token may be another user's, and what was refused with the old one can be read now. */
function useRereadAfterRenewal(): void {
  const { cache, mutate } = useSWRConfig()
  useEffect(() => {
    const signedIn = signIns.get()
    return token.subscribe(() => {
      if (signIns.get() !== signedIn) return
      // Only what is shown is read again, so the errors of a page that the sign-in has replaced would stay.
      for (const key of cache.keys()) cache.set(key, { ...cache.get(key), error: undefined })
      void mutate(() => true)
    })
  }, [cache, mutate])
}

function Console() {
  const { may } = useCaller()
  const route = useRoute()
  const [acting, setActing] = useState(false)
  const open = pages.filter(({ needs }) => may.includes(needs))
  const page = route.page ? pages.find(({ page }) => page === route.page) : open[0]
  const place = `${page?.page}/${route.name}`

  // A browser puts the focus at the start of a new page. Here the document stays, so this does it.
  const main = useRef<HTMLElement>(null)
  const shown = useRef(place)
  useLayoutEffect(() => {
    if (shown.current === place) return
    shown.current = place
    main.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [place])

  return (
    <>
      <Bar pages={open} current={page?.page} acting={acting} setActing={setActing} />
      <main ref={main} tabIndex={-1}>
        <Trouble page={page?.page} every={page?.page === 'cluster' ? 5000 : 15_000} />
        <Acts on={acting} place={place}>
          <Boundary key={place} instead={error => <Failure error={error} />}>
            {page && open.includes(page) ? (
              page.show(route)
            ) : (
              <Empty title={page ? 'This page is not open to you' : 'There is no such page'} level="h1">
                {page && "It needs an operator's token."}
              </Empty>
            )}
          </Boundary>
        </Acts>
      </main>
    </>
  )
}
