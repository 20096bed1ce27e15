import { badRequest, segment, tagOf } from './input.js'
import type { ServerRoom } from './room.js'

/** As in a policy's `while`. */
const mostKeys = 8

/** The option `when` of `serveRooms`. Without keys, it holds in every room. */
export class RoomCondition {
  readonly keys: string[]
  private readonly values: unknown[]

  constructor(when: unknown = {}) {
    if (tagOf(when) !== 'Object') throw badRequest('when: must be an object of keys and their values')
    this.keys = Object.keys(when as object)
    this.values = Object.values(when as object)
    if (this.keys.length > mostKeys) throw badRequest(`when: can name at most ${mostKeys} keys, not ${this.keys.length}`)
    for (const [i, key] of this.keys.entries()) {
      const value = this.values[i]
      if (segment('key', key).includes('*')) throw badRequest(`when: ${JSON.stringify(key)} must not have a "*"`)
      if (!(value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))) {
        throw badRequest(`when: the value of ${JSON.stringify(key)} must be a string, a number, a boolean or null`)
      }
    }
  }

  /** Returns a bit for each key that has another value among these entries. */
  unmetIn(entries: { key: string; value: unknown }[]): number {
    const unmet = this.keys.reduce((bits, key) => this.after(bits, key), 0)
    return entries.reduce((bits, { key, value }) => this.after(bits, key, value), unmet)
  }

  /** Applies a key's new value, which is left out if the key is absent. */
  after(unmet: number, key: string, value: unknown = null): number {
    const i = this.keys.indexOf(key)
    if (i < 0) return unmet
    return value === this.values[i] ? unmet & ~(1 << i) : unmet | (1 << i)
  }

  /** Reads the keys at one revision, because the watch may be behind. */
  async holdsNow(room: ServerRoom): Promise<boolean> {
    if (!this.keys.length) return true
    const values = await room.transact(tx => Promise.all(this.keys.map(key => tx.get(key))))
    return !this.unmetIn(this.keys.map((key, i) => ({ key, value: values[i] })))
  }
}
