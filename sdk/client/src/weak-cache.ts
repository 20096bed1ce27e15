/** Objects by name, each for as long as something else uses it. An engine without `WeakRef` keeps them all. */
export class WeakCache<T extends object> {
  private readonly refs = new Map<string, { deref(): T | undefined }>()
  private sweepAt = 0

  get(name: string) {
    return this.refs.get(name)?.deref()
  }

  set(name: string, value: T) {
    const { refs } = this
    if (refs.size > this.sweepAt) {
      for (const [name, ref] of refs) if (!ref.deref()) refs.delete(name)
      this.sweepAt = 2 * refs.size
    }
    refs.set(name, globalThis.WeakRef ? new WeakRef(value) : { deref: () => value })
    return value
  }
}
