// JSON as the servers have it. A value is named by its place, since only its holder knows the digits of a number that
// JavaScript rounds or spells differently.
import { exactNumber } from '@conclave/client'

/** A member of an object, or an item of an array. */
export type Place = readonly [holder: object, member: string]

export const valueAt = ([holder, member]: Place): unknown =>
  Object.hasOwn(holder, member) ? (holder as Record<string, unknown>)[member] : undefined

export const isContainer = (value: unknown): value is object => typeof value === 'object' && value !== null

/** Writes a value on one line. After about `most` characters it stops, and ends with an ellipsis. */
export function oneLine(place: Place, most = 200, space = ' '): string {
  let text = ''
  const write = (at: Place): void => {
    const value = valueAt(at)
    if (!isContainer(value)) {
      text += exactNumber(...at) ?? JSON.stringify(typeof value === 'string' ? value.slice(0, most + 1) : value)
      return
    }
    const isArray = Array.isArray(value)
    text += isArray ? '[' : '{'
    for (const [i, member] of Object.keys(value).entries()) {
      if (text.length > most) return
      text += `${i ? `,${space}` : ''}${isArray ? '' : `${JSON.stringify(member)}:${space}`}`
      write([value, member])
    }
    text += isArray ? ']' : '}'
  }
  write(place)
  return text.length > most ? `${text.slice(0, most).replace(/[\ud800-\udbff]$/, '')}…` : text
}

/** The bytes of a value without white space, with all digits of its numbers. */
export const sizeOf = (place: Place): number => new Blob([oneLine(place, Infinity, '')]).size

/** How deeply the arrays and objects of a value are nested. */
export const depthOf = (value: unknown): number =>
  isContainer(value) ? 1 + Object.values(value).reduce((most: number, part) => Math.max(most, depthOf(part)), 0) : 0

/** Indents a JSON text. It changes nothing but white space, so 1.50 stays 1.50, and members keep their order. */
export function indent(json: string): string {
  let depth = 0
  const newLine = () => `\n${'  '.repeat(depth)}`
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]/g, token => {
    if (token.length > 1) return token
    if (token === ':') return ': '
    if (token === ',') return `,${newLine()}`
    const opens = token === '{' || token === '['
    depth += opens ? 1 : -1
    return opens ? token + newLine() : newLine() + token
  })
}

/** Finds a name that stands twice in one object of a valid JSON text, and the index of its second place. */
export function findDuplicate(json: string): { name: string; index: number } | undefined {
  const objects: Set<string>[] = []
  for (const { 0: token, 1: quoted, 2: colon, index } of json.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g)) {
    if (token === '{') objects.push(new Set())
    if (token === '}') objects.pop()
    if (!colon) continue
    const [name, names] = [JSON.parse(quoted!) as string, objects.at(-1)!]
    if (names.has(name)) return { name, index }
    names.add(name)
  }
  return undefined
}

/** A part in which two values differ. One of the places may be empty. */
export interface Difference {
  /** Such as votes.ada or [3]; "" for the whole value. */
  path: string
  before: Place
  after: Place
}

/** Returns the smallest parts in which two values differ, at most `most` of them. */
export function differences(before: Place, after: Place, most: number): Difference[] {
  const found: Difference[] = []
  const compare = (path: string, before: Place, after: Place): void => {
    const [a, b] = [valueAt(before), valueAt(after)]
    if (!isContainer(a) || !isContainer(b) || Array.isArray(a) !== Array.isArray(b)) {
      if (a !== b || exactNumber(...before) !== exactNumber(...after)) found.push({ path, before, after })
      return
    }
    if (a === b) return
    for (const member of new Set([...Object.keys(a), ...Object.keys(b)])) {
      if (found.length === most) return
      compare(Array.isArray(a) ? `${path}[${member}]` : path ? `${path}.${member}` : member, [a, member], [b, member])
    }
  }
  compare('', before, after)
  return found
}

/** Writes both sides of a difference. Two long texts begin shortly before the first character that differs. */
export function sides({ before, after }: Difference, most = 160): (string | undefined)[] {
  const [a, b] = [valueAt(before), valueAt(after)]
  if (typeof a === 'string' && typeof b === 'string') {
    let same = 0
    while (same < a.length && a[same] === b[same]) same++
    if (same > 40) return [a, b].map(text => `…${oneLine([[text.slice(same - 20)], '0'], most).slice(1)}`)
  }
  return [before, after].map(place => (valueAt(place) === undefined ? undefined : oneLine(place, most)))
}
