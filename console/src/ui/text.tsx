// What users have typed is shown through this file. React keeps it from becoming HTML. This keeps it from hiding in
// control characters, and from turning the words around it.

/** Control characters, those that change the direction of text, and those without a width that no script needs. */
const unseen = /[\p{Cc}\p{Cs}\u200b\u2028\u2029\u202a-\u202e\u2060\u2066-\u2069\ufeff]/gu

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

const marked = (spaces: string): string => spaces.replace(/./gs, space => (space === ' ' ? '␣' : escaped(space)))

/** Writes characters that cannot be seen as JSON would, such as \u202e, and a space at either end as ␣. */
export function printable(text: string): string {
  const start = text.length - text.trimStart().length
  const end = Math.max(start, text.trimEnd().length)
  return marked(text.slice(0, start)) + text.slice(start, end).replace(unseen, escaped) + marked(text.slice(end))
}

/** A name or a text of a user, in its own direction. */
export function Text({ children }: { children: string }) {
  return <bdi>{printable(children)}</bdi>
}

/** How many characters stay at the end of a name that is cut. */
const tail = 10

/** A name on one line. If it does not fit, it is cut in the middle, because names often differ only at their end. */
export function CutName({ children }: { children: string }) {
  const characters = [...printable(children)]
  const cut = characters.length > 2 * tail ? characters.length - tail : characters.length
  return (
    <bdi className="cut-name">
      <span>{characters.slice(0, cut).join('')}</span>
      <span>{characters.slice(cut).join('')}</span>
    </bdi>
  )
}

/** A key. The name of its store comes before it, unless that is the default one. */
export function Key({ store, name }: { store: string; name: string }) {
  return (
    <code className="key">
      {store !== 'default' && <span className="soft">{store} › </span>}
      <Text>{name}</Text>
    </code>
  )
}

/** JSON on one line. Each string has its own direction, so that Arabic does not move the commas around it. */
export function Json({ children }: { children: string }) {
  const parts = printable(children).split(/("[^"\\]*(?:\\.[^"\\]*)*"?)/)
  // biome-ignore lint/suspicious/noArrayIndexKey: the parts of a text have no other name
  return <code className="json">{parts.map((part, i) => (i % 2 ? <bdi key={i}>{part}</bdi> : part))}</code>
}
