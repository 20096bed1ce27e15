// Finds the definition of an exact name, such as `keys_per_store`, `$user`, `--cors-origin` or `useValue`.
import type { Found, Section } from './search.js'

/** The pages that define error codes, limits and the words of a policy. Many of those names are plain words. */
const dictionaries = /^(errors|limits|policies)\./

/** Other pages repeat a name after the page that defines it. */
function rank(url: string, name: string): number {
  if (name.startsWith('--')) return url.startsWith('reference/commands') ? +!url.endsWith('#conclave-serve') : 2
  if (dictionaries.test(url)) return 0
  return url.startsWith('reference/') ? 2 : 1
}

/** Drops what follows a name in a table or a question: an argument, a value, or the `?` of an optional field. */
const bare = (name: string) => /^[`'"]*([-$~/]*[\w./-]*\w)/.exec(name)?.[1] ?? ''

const looksLikeCode = (word: string) => /^[-$~/]|_|[a-z][A-Z]/.test(word)

/** A flag is also found without its dashes if it has several words, and by its environment variable. */
const spellings = (name: string) => [
  name,
  ...(/^CONCLAVE_/.test(name) ? [`--${name.slice(9).replaceAll('_', '-')}`] : []),
  ...(/^\w+-/.test(name) ? [`--${name}`] : []),
]

export function createDefinitions(sections: Section[]): (question: string) => Found[] {
  const byName = new Map<string, Found[]>()
  const add = (name: string, found: Found) => {
    if (!looksLikeCode(name) && !dictionaries.test(found.url)) return
    byName.set(name.toLowerCase(), [...(byName.get(name.toLowerCase()) ?? []), found])
  }
  for (const { url, page, heading, passages = [], definitions = [] } of sections) {
    if (/^[\w.]+$/.test(heading) && looksLikeCode(heading)) {
      add(heading.split('.').at(-1)!, { url, link: url, page, heading, text: passages.join(' '), terms: [] })
    }
    for (const { names, anchor, passage } of definitions) {
      const found = { url, link: url.replace(/#.*/, `#${anchor}`), page, heading, text: passages[passage]!, terms: [] }
      for (const name of names) add(bare(name), found)
    }
  }
  const find = (word: string): Found[] => {
    const name = spellings(bare(word)).find(name => byName.has(name.toLowerCase()))
    const all = name ? byName.get(name.toLowerCase())!.toSorted((a, b) => rank(a.url, name) - rank(b.url, name)) : []
    return all.filter(({ url }) => rank(url, name!) === rank(all[0]!.url, name!))
  }
  return question => {
    const words = question.trim().split(/\s+/)
    if (words.length === 1) return find(words[0]!).slice(0, 3)
    return words.flatMap(word => (looksLikeCode(bare(word)) ? find(word) : [])).slice(0, 1)
  }
}
