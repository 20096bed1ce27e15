// A proxy may drop the headers that it does not know, but not `Content-Type`. So that one names the guards, and a node
// refuses a request that lacks one. This is the rule H16 of writing-a-client.md.

const guards = [
  ['Conclave-Fences', 'fences'],
  ['Conclave-Session', 'session'],
  ['Idempotency-Key', 'idempotency-key'],
] as const

/** Sets the `Content-Type` of a request that has guards. */
export function nameGuards(headers: Record<string, string>): void {
  let names = ''
  for (const [header, name] of guards) if (headers[header]) names += `${names && '.'}${name}`
  if (names) headers['Content-Type'] = `application/json; guards=${names}`
}
