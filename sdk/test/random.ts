/** Random choices that a seed determines. */
export class Random {
  constructor(private state: number) {}

  /** A number from 0 up to 1: a Weyl sequence, scrambled by multiplications and shifts. */
  next(): number {
    this.state = (this.state + 0x9e3779b9) | 0
    let x = Math.imul(this.state ^ (this.state >>> 16), 0x85ebca6b)
    x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35)
    return ((x ^ (x >>> 16)) >>> 0) / 2 ** 32
  }

  /** An integer from 0 up to, but without, `n`. */
  below(n: number): number {
    return Math.floor(this.next() * n)
  }

  chance(p: number): boolean {
    return this.next() < p
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!
  }

  shuffled<T>(items: readonly T[]): T[] {
    const left = [...items]
    return items.map(() => left.splice(this.below(left.length), 1)[0]!)
  }

  /** Another generator, so that the choices of one actor do not depend on the timing of the others. */
  fork(): Random {
    return new Random(this.below(2 ** 32))
  }
}

/** The seeds of a run: the given ones in CI, `SEED=7` for one, or `SEEDS=100` for random ones. */
export function seeds(quick: number[]): number[] {
  const { SEED: seed, SEEDS: runs } = process.env
  if (seed) return [Number(seed)]
  return runs ? Array.from({ length: Number(runs) }, () => Math.floor(Math.random() * 2 ** 31)) : quick
}
