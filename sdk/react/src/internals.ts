import type { ConclaveError, Room } from '@conclave/client'

/** The methods that the client's rooms have for this package. They are described in the client's `room.ts`. */
interface Internals {
  addSuccessor(next: Room): void
  checkOptions(call: string, options: unknown, known: string): void
  closeWith(error: ConclaveError): void
  countDraft(change: number): void
  endWrites(error?: ConclaveError): void
  expectUser(user: string): void
  explainMissingToken(reason: () => ConclaveError | undefined): void
  failWrites(error: ConclaveError, matches: (tokenKeys: unknown[]) => boolean): void
  holdWrites(on: boolean): void
  setAuthor(tokenKeys: unknown[]): void
  setGate(check: () => ConclaveError | undefined): void
}

export const internals = (room: Room<any>): Internals => room as Room & Internals
