import { getOrMake } from './json.js'

type Listener = (...args: any[]) => void

/** Listeners by topic. One that throws stops no other. */
export class Emitter {
  protected readonly listeners = new Map<string, Set<Listener>>()

  on(topic: string, f: Listener): () => void {
    const set = getOrMake(this.listeners, topic, () => new Set())
    set.add(f)
    return () => {
      set.delete(f)
      if (!set.size && this.listeners.get(topic) === set) this.listeners.delete(topic)
    }
  }

  emit(topic: string, ...args: unknown[]) {
    for (const f of [...(this.listeners.get(topic) ?? [])]) callListener(f, args)
  }
}

export function callListener(f: Listener, args: unknown[]) {
  try {
    f(...args)
  } catch (e) {
    setTimeout(() => {
      throw e
    }) // a fault of the app, which must not stop the others
  }
}
