/** The size of a new block. A block splits when it is twice as large. */
const blockSize = 256

/** Returns the first index below `length` that is not `isBefore`, or else `length`. */
function search(length: number, isBefore: (index: number) => boolean): number {
  let low = 0
  while (low < length) {
    const middle = (low + length) >> 1
    if (isBefore(middle)) low = middle + 1
    else length = middle
  }
  return low
}

/** A sorted set of names. It is divided into blocks, so that a change moves only a few of them. */
export class SortedNames {
  /** There is always a block, and only a sole one can be empty. */
  private readonly blocks: string[][] = [[]]

  constructor(names: Iterable<string>) {
    for (const name of [...names].sort()) this.insert(name)
  }

  /** Returns where a name is or belongs: the index of its block, and its index in that. */
  private locate(name: string): [number, number] {
    const { blocks } = this
    const b = search(blocks.length - 1, i => blocks[i + 1]![0]! <= name)
    return [b, search(blocks[b]!.length, i => blocks[b]![i]! < name)]
  }

  /** Adds a name that the set does not have. */
  insert(name: string) {
    const [b, i] = this.locate(name)
    const block = this.blocks[b]!
    block.splice(i, 0, name)
    if (block.length > 2 * blockSize) this.blocks.splice(b + 1, 0, block.splice(blockSize))
  }

  /** Removes a name that the set has. */
  drop(name: string) {
    const { blocks } = this
    const [b, i] = this.locate(name)
    blocks[b]!.splice(i, 1)
    if (!blocks[b]!.length && blocks.length > 1) blocks.splice(b, 1)
  }

  /** Returns the names that begin with a prefix, in their order. */
  startingWith(prefix: string): string[] {
    const found: string[] = []
    for (let [b, i] = this.locate(prefix); b < this.blocks.length; b++, i = 0) {
      for (const block = this.blocks[b]!; i < block.length; i++) {
        if (!block[i]!.startsWith(prefix)) return found
        found.push(block[i]!)
      }
    }
    return found
  }
}
