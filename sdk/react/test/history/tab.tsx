import { Activity, Fragment, StrictMode, startTransition } from 'react'
import { flushSync } from 'react-dom'
import { createRoot } from 'react-dom/client'
import { sleep } from '../../../test/cluster.js'
import { FaultProxy } from '../../../test/proxy.js'
import type { Random } from '../../../test/random.js'
import { sign } from '../support.js'
import { type History, Page, RoomProvider, type View } from './page.js'

interface Props {
  room: string
  user: string
  role: string
  /** The app has its token. */
  loggedIn: boolean
  name: string
  data: { color: number }
  /** Each route has its own provider. */
  route: number
  visibility: 'visible' | 'hidden' | 'unmounted'
}

/** One browser tab: a React root whose props change at random, behind a proxy that fails at random. */
export class Tab {
  readonly id: string
  props: Props
  view?: View
  readonly proxy = new FaultProxy()
  private readonly root
  private readonly style: { strict: boolean; optional: boolean; tokenFunction: boolean }

  constructor(
    index: number,
    private readonly rooms: string[],
    private readonly servers: string[],
    private readonly random: Random,
    private readonly history: History,
  ) {
    this.root = createRoot(document.createElement('div'), {
      onUncaughtError: error => void history.violations.add(`the provider has thrown: ${error}`),
    })
    const id = (this.id = `tab${index}`)
    this.style = { strict: !!(index & 1), optional: !!(index & 2), tokenFunction: !!(index & 4) }
    history.steps.push(`${id} is ${JSON.stringify(this.style)}`)
    const self = { user: `${id}-0`, role: 'guest', loggedIn: true, name: id, data: { color: 0 } }
    this.props = { ...self, room: random.pick(rooms), route: 0, visibility: 'visible' }
    this.render()
  }

  async play(steps: number) {
    const { random } = this
    for (let step = 0; step < steps; step++) {
      const [what, act] = random.pick(Object.entries(this.actions(step)))
      this.history.steps.push(`${this.id}: ${what}`)
      act()
      // Some pauses outlast the second for which a provider keeps its room.
      const away = what === 'hide' || what === 'unmount'
      await sleep(away && random.chance(0.5) ? 900 + random.below(400) : random.pick([0, 5, 30, 100, 200]))
      if (away) this.change({ visibility: 'visible', ...(random.chance(0.3) && { room: random.pick(this.rooms) }) })
    }
    this.proxy.heal()
    this.change({ loggedIn: true })
  }

  close() {
    this.root.unmount()
  }

  /** The actions draw the same random numbers whatever the timing is, so a seed repeats its steps. */
  private actions(step: number): Record<string, () => void> {
    const { random, proxy, props } = this
    const append = () => this.view?.append()
    return {
      room: () => this.change({ room: this.rooms.find(room => room !== props.room)! }),
      user: () => this.change({ user: `${this.id}-${random.below(2)}`, loggedIn: true }),
      role: () => this.change({ role: random.pick(['guest', 'host']), loggedIn: true }),
      login: () => this.change({ loggedIn: !props.loggedIn }),
      self: () => this.change(random.chance(0.5) ? { name: `name ${step}` } : { data: { color: step } }),
      navigate: () => this.change({ route: step }),
      hide: () => this.change({ visibility: 'hidden' }),
      unmount: () => this.change({ visibility: 'unmounted' }),
      append,
      'append twice': () => [append(), append()],
      type: () => this.view?.type(`text ${step}`),
      lock: () => void this.view?.lock.take().catch(() => undefined),
      unlock: () => flushSync(() => this.view?.lock.release()),
      cut: () => proxy.cut(),
      delay: () => (proxy.delay = random.pick([0, 20, 75])),
      outage: () => {
        proxy.down = true
        proxy.cut()
        setTimeout(() => (proxy.down = false), random.below(400))
      },
      'faulty append': () => {
        proxy.writeFaults.push(random.pick(['lose response', 'unknown_outcome']), 'unavailable')
        append()
      },
    }
  }

  private change(change: Partial<Props>) {
    this.props = { ...this.props, ...change }
    const schedule = this.random.pick<(render: () => void) => void>([flushSync, startTransition, render => render()])
    schedule(() => this.render())
  }

  private render() {
    const { room, user, role, loggedIn, name, data, route, visibility } = this.props
    const { strict, optional, tokenFunction } = this.style
    const Mode = strict ? StrictMode : Fragment
    const token = tokenFunction ? () => sleep(10).then(() => sign(user, role)) : sign(user, role)
    const provider = (
      <RoomProvider
        // A function does not show whose token it returns, so a login needs a key.
        key={tokenFunction ? `${route} ${user}` : route}
        {...{ room, name, optional, servers: this.servers, WebSocket: this.proxy.WebSocket }}
        {...(tokenFunction && { tokenKey: role })}
        token={loggedIn ? token : undefined}
        data={{ ...data }}
        defaults={{ log: [] }}
        fallback={() => null}
      >
        <Page history={this.history} roomName={room} user={loggedIn ? user : undefined} onView={this.onView} />
      </RoomProvider>
    )
    this.root.render(<Mode>{visibility !== 'unmounted' && <Activity mode={visibility}>{provider}</Activity>}</Mode>)
  }

  private onView = (view: View | undefined) => {
    this.view = view
  }
}
