import type { FetchResponse } from './fetch.js'

export const isEventStream = (contentType?: string | null): boolean => !!contentType?.startsWith('text/event-stream')

/** Yields the complete lines of each chunk of a stream. Leaving the loop hangs up. */
export async function* linesOf({ body }: FetchResponse): AsyncGenerator<string[], void, undefined> {
  if (!body) throw new Error('the response of the option fetch has no body to read a snapshot from')
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    const lines = decoder.decode(chunk, { stream: true }).split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop()!
    yield lines
  }
}

/** Reads the snapshot with which a stream of events begins, and hangs up. Returns its frames as `{"frames":[…]}`. */
export async function readSnapshot(response: FetchResponse): Promise<string> {
  let frames: string[] = []
  let isLast = false
  for await (const lines of linesOf(response)) {
    for (const line of lines) {
      isLast ||= line.startsWith('id:') // of the pages of a snapshot, only the last one has an id
      if (line.startsWith('data: {"reset"')) frames = []
      if (!line.startsWith('data: {"snapshot"')) continue
      frames.push(line.slice('data: '.length))
      if (isLast) return `{"frames":[${frames.join(',')}]}`
    }
  }
  throw new Error('the stream has ended before its snapshot')
}
