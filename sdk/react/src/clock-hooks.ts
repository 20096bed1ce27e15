import type { Room } from '@conclave/client'
import { useCallback, useMemo, useSyncExternalStore } from 'react'

/** If the device's clock is set forward, `room.time` jumps too. The next ping corrects it within this time. */
const correctionDelay = 3_000

/** The hooks that follow the servers' clock. */
export function createClockHooks<S extends object>(useRoom: () => Room<S>) {
  function useCountdown(endsAt: number | null | undefined, step = 1000): number {
    const room = useRoom()
    if (!(step >= 1 && step < 2 ** 31)) throw new RangeError(`useCountdown: step must be at least 1 ms, not ${step}`)
    // React reads the value several times per render, and it must not change in between.
    const clock = useMemo(() => ({ left: timeLeft(room, endsAt) }), [room, endsAt])
    const subscribe = useCallback(
      (changed: () => void) => {
        let timer: ReturnType<typeof setTimeout> | undefined
        const tick = () => {
          clearTimeout(timer)
          const before = clock.left
          clock.left = timeLeft(room, endsAt)
          if (clock.left) timer = setTimeout(tick, clock.left % step || step)
          else if (before > step) timer = setTimeout(tick, correctionDelay)
          changed()
        }
        const stop = room.onStatus(tick) // each new connection sets the clock
        tick()
        return () => {
          stop()
          clearTimeout(timer)
        }
      },
      [room, endsAt, step, clock],
    )
    return useSyncExternalStore(
      subscribe,
      () => Math.ceil(clock.left / step) * step,
      () => 0,
    )
  }

  return { useCountdown }
}

const timeLeft = (room: Pick<Room, 'time'>, endsAt: number | null | undefined) =>
  Math.max(0, (endsAt ?? 0) - room.time) || 0
