import { useEffect } from 'react'
import { useSaving } from '@/lib/hooks'

/** Shows whether a write is still on its way. Closing the page could lose it, so the browser asks first. */
export function Saving() {
  const saving = useSaving()
  useEffect(() => {
    if (!saving) return
    const warn = (event: Event) => event.preventDefault()
    window.addEventListener('beforeunload', warn)
    return () => window.removeEventListener('beforeunload', warn)
  }, [saving])
  return saving && <span> Saving…</span>
}
