// Finds the definition of an exact name, such as `keys_per_store`, `$user`, `--cors-origin` or `useValue`, and of a
// term of the glossary.
import type { Definition, Found, Section } from './search.js'
import { stemsOf } from './words.js'

/** The pages that define error codes, limits and the words of a policy. Many of those names are plain words. */
const dictionaries = /^(reference\/(errors|limits)|policies)\./

/** Other pages repeat a name after the page that defines it. */
function rank(url: string, name: string): number {
  if (name.startsWith('--')) return url.startsWith('reference/commands') ? +!url.endsWith('#conclave-serve') : 2
  if (dictionaries.test(url)) return 0
  return url.startsWith('reference/') ? 2 : 1
}

/** Drops what follows a name in a table or a question: an argument, a value, or the `?` of an optional field. */
const bare = (name: string) => /^[`'"]*([-$~/]*[\w./-]*\w)/.exec(name)?.[1] ?? ''

const looksLikeCode = (word: string) => /^[-$~/]|_|[a-z][A-Z]/.test(word)

/** `ifRev`, `IfRev` and `if_rev` name the same term. */
const termOf = (text: string) => stemsOf(text.replace(/([a-z])(?=[A-Z])/g, '$1 ')).join(' ')

/** A flag is also found without its dashes if it has several words, and by its environment variable. */
const spellings = (name: string) => [
  name,
  ...(/^CONCLAVE_/.test(name) ? [`--${name.slice(9).replaceAll('_', '-')}`] : []),
  ...(/^\w+-/.test(name) ? [`--${name}`] : []),
]

export function createDefinitions(sections: Section[]): (question: string) => Found[] {
  const byName = new Map<string, Found[]>()
  const byTerm = new Map<string, Found>()
  const add = (name: string, found: Found) => {
    if (!looksLikeCode(name) && !dictionaries.test(found.url)) return
    byName.set(name.toLowerCase(), [...(byName.get(name.toLowerCase()) ?? []), found])
  }
  for (const { url, page, heading, passages = [], definitions = [], terms = [] } of sections) {
    if (/^[\w.]+$/.test(heading) && looksLikeCode(heading)) {
      add(heading.split('.').at(-1)!, { url, link: url, page, heading, text: passages.join(' '), terms: [] })
    }
    const row = ({ anchor, passage }: Definition): Found => {
      return { url, link: url.replace(/#.*/, `#${anchor}`), page, heading, text: passages[passage]!, terms: [] }
    }
    for (const definition of definitions) for (const name of definition.names) add(bare(name), row(definition))
    for (const term of terms) for (const name of term.names) byTerm.set(termOf(name), row(term))
  }
  const find = (word: string): Found[] => {
    const name = spellings(bare(word)).find(name => byName.has(name.toLowerCase()))
    const all = name ? byName.get(name.toLowerCase())!.toSorted((a, b) => rank(a.url, name) - rank(b.url, name)) : []
    return all.filter(({ url }) => rank(url, name!) === rank(all[0]!.url, name!))
  }
  const findName = (question: string): Found[] => {
    const words = question.trim().split(/\s+/)
    if (words.length === 1) return find(words[0]!).slice(0, 3)
    return words.flatMap(word => (looksLikeCode(bare(word)) ? find(word) : [])).slice(0, 1)
  }
  return question => findName(question).concat(byTerm.get(termOf(question)) ?? [])
}
