// Text that an operator has typed and that no node has yet. Only their own decision may discard it.
import { some } from './format.js'
import { drafts } from './policies/drafts.js'
import { Signal } from './signal.js'

/** Somebody has typed into the open dialog. */
export const hasTyped = new Signal(false)

export const hasUnsaved = (): boolean => hasTyped.get() || drafts.get().size > 0

/** Asks before a step that loses the policy drafts, and discards them on a yes. An open dialog blocks such steps. */
export function mayDiscard(step: string): boolean {
  const unset = drafts.get().size
  if (unset > 0 && !confirm(`${step}, and discard ${some(unset, 'policy draft')}?`)) return false
  drafts.set(new Map())
  return true
}
