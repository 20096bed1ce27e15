import { useEffect, useState } from 'react'
import { now } from '../api.js'
import { moment, span } from '../format.js'
import { Signal, useSignal } from '../signal.js'

const second = new Signal(0)
setInterval(() => document.hidden || second.set(second.get() + 1), 1000)

/** The node's time. The component is rendered again each second. */
export function useNow(): number {
  useSignal(second)
  return now()
}

/** How soon something will be, such as "in 3 min". */
export function In({ at }: { at: string }) {
  return (
    <time dateTime={at} title={moment(at)}>
      in {span(Math.max(0, Date.parse(at) - useNow()))}
    </time>
  )
}

/** How long ago something was, such as "3 min ago". */
export function Ago({ at }: { at: string }) {
  return (
    <time dateTime={at} title={moment(at)}>
      {span(useNow() - Date.parse(at))} ago
    </time>
  )
}

/** Follows a value when that has not changed for so many ms. */
export function useSettled<T>(value: T, ms: number, first = value): T {
  const [settled, setSettled] = useState(first)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), ms)
    return () => clearTimeout(timer)
  }, [value, ms])
  return settled
}

/** Returns a function that has `f` run soon, and at most once in so many ms. No call is lost. */
export function throttle(f: () => void, ms: number | (() => number)): () => void {
  let last = -Infinity
  let waits = false
  return () => {
    if (waits) return
    waits = true
    const run = () => {
      waits = false
      last = performance.now()
      f()
    }
    setTimeout(run, Math.max(0, last + (typeof ms === 'number' ? ms : ms()) - performance.now()))
  }
}
