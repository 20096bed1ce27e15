import { ConclaveError } from '@conclave/client'
import type { Attempt, Outgoing } from './attempt.js'
import type { Batcher } from './batch.js'
import { encodePart } from './batch-format.js'
import { Part } from './batch-part.js'

/** Ends the attempt of a write that was not applied in its batch. Sent alone at once, it could overtake the others. */
export const returned = new ConclaveError('unavailable', 'the batch did not carry the write', 'safe')

const handBack = (): Attempt => {
  throw returned
}

/** Collects the attempts of several writes of one key, so that they travel in one batch and in order. */
export class OrderedBatch {
  /** By their writes, in order. A write that has not made its attempt yet has none. */
  private readonly parts = new Map<object, Part | undefined>()
  private missing = 0

  constructor(
    private readonly batcher: Batcher,
    /** The index of the batcher's node. */
    readonly node: number,
    first: object,
    /** That of the first write. A part with another token carries its own. */
    private readonly authorization?: string,
  ) {
    this.expect(first)
  }

  expect(write: object): void {
    this.parts.set(write, undefined)
    this.missing++
  }

  send(write: object, request: Outgoing): Attempt {
    const part = new Part(request, encodePart(request, this.authorization), handBack)
    this.parts.set(write, part)
    this.arrived()
    return part
  }

  /** Stops waiting for a write, unless it has made its attempt. */
  leave(write: object): void {
    if (!this.parts.get(write) && this.parts.delete(write)) this.arrived()
  }

  private arrived(): void {
    if (--this.missing === 0) this.batcher.sendTogether([...this.parts.values()] as Part[], this.authorization)
  }
}
