import type { PointerEvent, ReactNode } from 'react'
import { useOthers, usePresence } from '@/lib/hooks'

/** Shows the others' cursors above its children. Positions are percentages, so they fit every screen size. */
export function Cursors({ children }: { children: ReactNode }) {
  const [positions, setPosition] = usePresence()
  const others = useOthers()
  function move({ clientX, clientY, currentTarget }: PointerEvent) {
    const { left, top, width, height } = currentTarget.getBoundingClientRect()
    setPosition({ x: (100 * (clientX - left)) / width, y: (100 * (clientY - top)) / height })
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
