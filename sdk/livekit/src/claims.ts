import { ConclaveError } from '@conclave/client'

const badToken = (why: string) => new ConclaveError('bad_request', `token: ${why}`)

interface Claims {
  sub?: string
  name?: string
  video?: { room?: string; hidden?: boolean; canPublish?: boolean; canPublishData?: boolean }
  attributes?: Record<string, string>
}

function decode(token: string): Claims {
  try {
    const part = token.split('.')[1]!.replace(/-/g, '+').replace(/_/g, '/')
    return { ...JSON.parse(new TextDecoder().decode(Uint8Array.from(atob(part), c => c.charCodeAt(0)))) }
  } catch {
    throw badToken('this is not an access token of LiveKit')
  }
}

/** A string that changes with everything that a token says about the person, but not with its lifetime. */
export function grantsOf(token: string): string {
  const { sub, name, video, attributes } = decode(token)
  return JSON.stringify([sub, name, video, attributes])
}

/** What an access token says about the room and the person. The servers check its signature, not this. */
export function readToken(token: string) {
  const claims = decode(token)
  if (!claims.video?.room) throw badToken('it is for no room: its video grant has no "room"')
  if (!claims.sub) throw badToken('it has no identity')
  const { room, hidden, canPublish = true, canPublishData = canPublish } = claims.video
  return {
    room,
    identity: claims.sub,
    name: claims.name || undefined,
    watches: hidden || !canPublishData || undefined,
  }
}

/** Reports whether a token is for this room, and for this person if one is given. */
export function names(token: string, { room, identity }: { room?: string; identity?: string }): boolean {
  const claims = readToken(token)
  return claims.room === room && (!identity || claims.identity === identity)
}
