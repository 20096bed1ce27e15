import { operation, type TxOperations, type Verb } from './atomic.js'
import type { Core } from './core.js'
import { badRequest, checkPrefix } from './errors.js'
import type { Item, Items } from './items.js'
import { checkJSON, copy, freeze, has, type Obj } from './json.js'
import type { SetOptions } from './key-draft.js'
import { checkOptions, ofVerb } from './known-options.js'
import type { KeyOf, PrefixOf } from './room-type.js'
import { placeId, placeOf, refuseLate, type Transaction } from './transaction.js'

/** What the function of `transact` can do besides changing its draft. */
export interface Tx<S> {
  /** Writes a value that is bound to a peer, or has a time to live. */
  set<K extends KeyOf<S>>(key: K, value: S[K], options: Pick<SetOptions, 'bind' | 'ttl'>): void
  /**
   * Returns the entries whose keys begin with a prefix, oldest first, including the function's own writes so far. The
   * servers apply the transaction only if no key under the prefix was created, changed or deleted in the meantime.
   * Otherwise the function runs again, so under a steady stream of writes the call ends with `conflict`.
   *
   * It needs the `read` permission for the whole prefix. The values are read-only; change them through the draft.
   */
  entries<P extends PrefixOf<S>>(prefix: P): Items<S, P>
  /**
   * Deletes all keys that begin with a prefix, however many there are, including those that this client has not
   * received yet. Keys that the function writes afterwards are kept.
   */
  deletePrefix(prefix: PrefixOf<S>): void
}

/**
 * Returns the arguments for the function of `transact`: the draft of a store's state, and its `Tx`. `fences` are those
 * of the locks that were held when the app made the call.
 */
export function txArguments(
  core: Core,
  tx: Transaction,
  store: string,
  defaults: object,
  fences: Map<string, number>,
  list: (prefix: string) => Item[],
): [Obj, Tx<any> & TxOperations<any>] {
  const draftOf = (key: string | symbol) => {
    if (typeof key === 'symbol') throw badRequest('a key cannot be a symbol')
    return tx.key({ store, key }, fences.get(placeId({ store, key })))
  }
  const toWrite = (key: string | symbol) => {
    refuseLate()
    return draftOf(key)
  }
  const toRead = (key: string | symbol) => {
    const draft = draftOf(key)
    core.watch.checkKey(draft.place)
    return draft
  }
  const under = (prefix: string) => ({ store, key: checkPrefix(prefix) })
  const entries = (prefix: string) => {
    tx.dependOnPrefix(under(prefix))
    return freeze(list(prefix))
  }
  const atomic = (verb: Verb) => (key: string, operand: unknown, options?: object) => {
    checkOptions(`tx.${verb}`, options, ofVerb[verb])
    return tx.add(toWrite(placeOf(store, key).key).compute(operation(verb, operand, options)))
  }
  const state = new Proxy<Obj>(
    {},
    {
      get: (_, k) => (typeof k === 'symbol' || k === 'toJSON' ? undefined : toRead(k).get()),
      set: (_, k, v) => {
        if (v === undefined) toWrite(k).delete()
        else toWrite(k).assign(v)
        return true
      },
      deleteProperty: (_, k) => {
        toWrite(k).delete()
        return true
      },
      has: (_, k) => {
        const draft = toRead(k)
        draft.get()
        return draft.exists
      },
      ownKeys: () => [...new Set([...Object.keys(defaults), ...entries('').map(item => item.key)])],
      getOwnPropertyDescriptor: (_, k) => {
        const draft = toRead(k)
        draft.peeked = tx.hasRead = true
        const field = { get: () => draft.get(), enumerable: true, configurable: true }
        return draft.exists || has(defaults, k) ? field : undefined
      },
    },
  )
  return [
    state,
    {
      add: atomic('add'),
      append: atomic('append'),
      remove: atomic('remove'),
      update: atomic('update'),
      entries: entries as Tx<any>['entries'],
      set(key, value, how) {
        placeOf(store, key)
        checkOptions('tx.set', how, 'ttl bind absent')
        checkJSON(how)
        if ((how as SetOptions | undefined)?.absent) toRead(key)
        toWrite(key).set(copy(value, key), { ...how })
      },
      deletePrefix(prefix, options?: unknown) {
        checkOptions('tx.deletePrefix', options, '')
        refuseLate()
        tx.clear(under(prefix), fences)
      },
    },
  ]
}
