/** Refuses options that a function would otherwise ignore, such as a misspelt `policy`. */
export function checkOptions(call: string, options: unknown, known: string[]): void {
  const refuse = (why: string) => new TypeError(`${call}: ${why}; its options are: ${known.join(', ')}`)
  if (options === undefined) return
  if (typeof options !== 'object' || !options || Array.isArray(options)) throw refuse('the options must be an object')
  for (const name of Object.keys(options)) if (!known.includes(name)) throw refuse(`there is no option "${name}"`)
}
