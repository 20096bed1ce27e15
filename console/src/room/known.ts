// Bounds what a page knows of peers and owners that have gone.

/** Four for each revision that the timeline keeps. */
export const mostGone = 20_000

/** Drops the oldest ids if there are too many, but none of the peers that are in the room. */
export function forgetGone(known: Map<string, unknown>, peers: readonly { peer: string }[]): void {
  if (known.size <= peers.length + 2 * mostGone) return // so that it seldom has work
  const present = new Set(peers.map(({ peer }) => peer))
  for (const id of known.keys()) {
    if (known.size <= peers.length + mostGone) return
    if (!present.has(id)) known.delete(id)
  }
}
