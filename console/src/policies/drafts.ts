import { Signal } from '../signal.js'

/** A text that is not set yet, with the revision of the policy that it began as. */
export interface Draft {
  text: string
  rev: number
}

/** By their patterns. They outlast a visit to another page and a new token, and end when the operator signs out. */
export const drafts = new Signal<ReadonlyMap<string, Draft>>(new Map())

export function setDraft(rooms: string, draft?: Draft): void {
  const next = new Map(drafts.get())
  if (draft) next.set(rooms, draft)
  else next.delete(rooms)
  drafts.set(next)
}
