import type { PointerEvent, ReactNode } from 'react'
import { useOthers, usePresence } from '@/lib/hooks'

const percent = (part: number, whole: number) => Math.min(100, Math.max(0, (100 * part) / whole))

/** Shows the others' cursors above its children. Positions are percentages, so they fit every screen size. */
export function Cursors({ children }: { children: ReactNode }) {
  const [positions, setPosition] = usePresence()
  const others = useOthers()
  function move({ clientX, clientY, currentTarget }: PointerEvent) {
    const { left, top, width, height } = currentTarget.getBoundingClientRect()
    setPosition({ x: percent(clientX - left, width), y: percent(clientY - top, height) })
  }
  return (
    <div className="table" onPointerMove={move} onPointerLeave={() => setPosition(null)}>
      {children}
      {others.map(({ peer, name }) => {
        const at = positions.get(peer)
        if (typeof at?.x !== 'number' || typeof at.y !== 'number') return null
        return <span key={peer} className="cursor" style={{ left: `${at.x}%`, top: `${at.y}%` }}>{name}</span>
      })}
    </div>
  )
}
