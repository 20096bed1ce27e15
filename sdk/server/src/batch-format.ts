import { parseJSON } from '@conclave/client'
import type { Outgoing, Reply } from './attempt.js'

/** Returns a request as a part of a batch that has this `Authorization`. The body stays as it was encoded. */
export function encodePart({ method, path, headers, body }: Outgoing, authorization?: string): string {
  let fields = ''
  for (const name in headers) {
    if (name === 'Content-Type' || (name === 'Authorization' && headers[name] === authorization)) continue
    fields += `${fields && ','}"${name}":${JSON.stringify(headers[name])}`
  }
  return `{"method":"${method}","path":${JSON.stringify(path)},"headers":{${fields}}${body ? `,"body":${body}` : ''}}`
}

export const encodeBatch = (parts: string[]) => `{"requests":[${parts.join(',')}]}`

/** Returns the responses of so many parts, or `undefined` if the text is not a node's response to them. */
export function decodeBatch(text: string, parts: number): Reply[] | undefined {
  try {
    const responses = parseJSON(text).responses as PartResponse[]
    return responses.length === parts ? responses.map(response => new PartReply(response)) : undefined
  } catch {
    return undefined
  }
}

/** Reports whether a part, or its response, did not fit into its batch. It has then changed nothing. */
export const mustGoAlone = ({ ok, parsed }: Reply) => !ok && Object(parsed).details?.limit === 'batch_bytes'

/** Reports whether a node itself has refused a whole batch, for a reason that the next one need not meet. */
export function showsWorkingRoute(refusal: string): boolean {
  try {
    const { code, retry, details } = JSON.parse(refusal)
    return details?.limit === 'batch_bytes' || (code === 'unauthenticated' && !!retry)
  } catch {
    return false
  }
}

interface PartResponse {
  status: number
  headers: Record<string, string>
  body?: object
}

class PartReply implements Reply {
  readonly ok: boolean
  readonly status: number
  readonly headers: Reply['headers']
  readonly parsed?: object

  constructor({ status, headers, body }: PartResponse) {
    this.ok = status >= 200 && status < 300
    this.status = status
    this.headers = { get: name => headers[name] ?? null }
    this.parsed = body
  }

  async text(): Promise<string> {
    return ''
  }
}
