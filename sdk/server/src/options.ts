import { badRequest, tagOf } from './input.js'

/** The options that guard a call, each with what to write if there is no value for it. */
const guards: Record<string, string> = {
  ifRev: 'pass 0 for an absent key, as in `entry?.rev ?? 0`, or leave out the option to write without a condition',
  session: 'leave out the option to use whichever session is live',
  fence: 'pass the fence of a holder, or leave out the option to break the lock for all holders',
}

/** Options of the type `Known`. The compiler refuses a guard that may be `undefined`, such as `ifRev: entry?.rev`. */
export type Checked<Known, Given> = Known &
  Given & {
    [Name in keyof Given]: Name extends 'ifRev' | 'session' | 'fence'
      ? NonNullable<Given[Name]>
      : Name extends keyof Known
        ? Known[Name]
        : never
  }

/** Refuses whatever a call would otherwise ignore: an unknown option, options that are no object, an empty guard. */
export function checkOptions(call: string, options: unknown, known: readonly string[]): void {
  if (options === undefined) return
  const has = () => (known.length ? `its options are: ${known.join(', ')}` : 'it has none')
  if (tagOf(options) !== 'Object') {
    throw badRequest(`${call}: the options must be an object, not ${tagOf(options).toLowerCase()}; ${has()}`)
  }
  for (const [name, value] of Object.entries(options as object)) {
    if (!known.includes(name)) {
      const hint = name === 'while' ? '. For a condition on other keys, read them in transact' : ''
      throw badRequest(`${call}: there is no option ${JSON.stringify(name)}; ${has()}${hint}`)
    }
    if ((name === 'lasting' || name === 'ephemeral') && typeof (value ?? false) !== 'boolean') {
      throw badRequest(`${name}: must be true or false, not a value of the type ${typeof value}`)
    }
    if ((value ?? '') === '' && name in guards) {
      throw badRequest(`${name}: it is ${JSON.stringify(value)}; ${guards[name]}`)
    }
  }
}
