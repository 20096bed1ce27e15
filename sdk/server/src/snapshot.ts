import type { FetchResponse } from './fetch.js'

export const isEventStream = (contentType?: string | null): boolean => !!contentType?.startsWith('text/event-stream')

/** Reads the snapshot with which a stream of events begins, and hangs up. Returns its frames as `{"frames":[…]}`. */
export async function readSnapshot({ body }: FetchResponse): Promise<string> {
  if (!body) throw new Error('the response of the option fetch has no body to read a snapshot from')
  const decoder = new TextDecoder()
  let frames: string[] = []
  let rest = ''
  let isLast = false
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    const lines = decoder.decode(chunk, { stream: true }).split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop()!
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
