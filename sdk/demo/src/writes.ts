import { createContext, type MouseEvent, useCallback, useEffect, useState } from 'react'
import { hooks } from './state.js'

/** Makes a write, and resolves with whether it was saved. */
export type Write = (make: () => Promise<unknown> | undefined) => Promise<boolean>

export const WriteContext = createContext<Write>(() => Promise.resolve(false))

const devHasStopped = 'Not saved: conclave dev has stopped.'

/** Returns the function through which a person writes, and what they have to know of their last write. */
export function useWrites(stopped: boolean): [write: Write, problem: string] {
  const room = hooks.useRoom()
  const saving = hooks.useSaving()
  const [problem, setProblem] = useState('')
  const fail = useCallback((error: Error & { retry?: string }) => {
    setProblem(`${error.retry === 'unknown' ? 'Perhaps not' : 'Not'} saved: ${error.message}.`)
  }, [])
  useEffect(() => room.onError(fail), [room, fail])
  const isBack = hooks.useStatus() === 'connected' && !stopped
  useEffect(() => {
    if (isBack) setProblem(problem => (problem === devHasStopped ? '' : problem))
  }, [isBack])

  const write: Write = async make => {
    // The client would show the write and wait for the nodes. A new dev has other nodes, without this room.
    setProblem(stopped ? devHasStopped : '')
    if (stopped) return false
    try {
      await make()
      return true
    } catch (error) {
      fail(error as Error)
      return false
    }
  }
  return [write, stopped && saving ? devHasStopped : problem]
}

/** Drops the second click of a double click: the first may have flipped the button, or moved another into its place. */
export function ignoreSecondClick(click: MouseEvent<HTMLElement>) {
  if (click.detail <= 1 || !(click.target as Element).closest('button')) return
  click.preventDefault()
  click.stopPropagation()
}
