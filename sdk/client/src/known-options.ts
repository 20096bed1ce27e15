import { badRequest } from './errors.js'

/** The options of every write. */
export const ofWrite = 'deadline optimistic while'

/** The options of each atomic operation, besides those of a write. */
export const ofVerb = { add: 'path min max', append: 'path unique maxLength', remove: 'path', update: '' }

/** Reports whether a value is an event that a handler has passed on: `onClick={take}`, or React Aria's `onPress`. */
export const isEvent = (value: unknown): boolean =>
  typeof (Object(value).preventDefault ?? Object(value).continuePropagation) === 'function'

/**
 * Refuses whatever a call would otherwise ignore: an unknown option, options that are no object, and a guard without a
 * value. `known` has the names of the call's options, with spaces between them.
 */
export function checkOptions(call: string, options: unknown, known: string): void {
  if (options === undefined || isEvent(options)) return
  const names = known.split(' ').filter(Boolean)
  const refuse = (why: string) => badRequest(`${call}: ${why}; its options are: ${names.join(', ') || 'none'}`)
  if (Object.prototype.toString.call(options) !== '[object Object]') throw refuse('the options must be an object')
  for (const [name, value] of Object.entries(options as object)) {
    if (name === 'defaultDeadline') continue // of @conclave/react
    if (!names.includes(name)) throw refuse(`there is no option ${JSON.stringify(name)}`)
    if (value == null && /^(while|fence|store)$/.test(name))
      throw badRequest(`${name}: it is ${value}; give it a value, or leave out the option if you mean none`)
  }
}
