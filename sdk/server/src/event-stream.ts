import type { FetchResponse } from './fetch.js'

export const isEventStream = (contentType?: string | null): boolean => !!contentType?.startsWith('text/event-stream')

/** Yields the complete lines of each chunk of a stream. Leaving the loop hangs up. */
export async function* linesOf({ body }: FetchResponse): AsyncGenerator<string[], void, undefined> {
  if (!body) throw new Error('the response of the option fetch has no body to read events from')
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    const lines = decoder.decode(chunk, { stream: true }).split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop()!
    yield lines
  }
}
