// Full-text search of the manual's sections. The page and the test of the thirty questions share it.
import MiniSearch from 'minisearch'
import { stemmer } from 'stemmer'

/** One item of search.json. */
export interface Section {
  url: string
  page: string
  heading: string
  text: string
}

export interface Found extends Section {
  /** The stems that have matched. */
  terms: string[]
}

/** The words of a question that say nothing about its subject. `s` is what follows an apostrophe. */
const filler = new Set(
  `a an and are as at be by can do does for from how i if in is it its many me much my of on or our s should that the
  their there this to was we were what when where which why will with you your`.split(/\s+/),
)

export const stemOf = (word: string): string | null =>
  filler.has(word.toLowerCase()) ? null : stemmer(word.toLowerCase())

const wordsOf = (text: string): string[] => text.match(/[\p{L}\p{N}]+/gu) ?? []

/** Generated and internal pages repeat the words of the others, and are rarely what a question is about. */
const secondary = /^(reference\/|decisions|testing|index|source\/(CHANGELOG|CONTRIBUTING|sdk\/scenarios))/

export function createSearch(sections: Section[]): (question: string) => Found[] {
  const index = new MiniSearch<Section>({
    idField: 'url',
    fields: ['page', 'heading', 'text'],
    storeFields: ['page', 'heading', 'text'],
    tokenize: wordsOf,
    processTerm: stemOf,
  })
  index.addAll(sections)
  return question => {
    // People write "roll back" and "log in" where the manual has one word.
    const words = wordsOf(question)
    const joined = words.slice(1).map((word, i) => words[i] + word)
    const results = index.search([...joined, ...words].join(' '), {
      boost: { heading: 3, page: 1.2 },
      prefix: (term, i, terms) => i === terms.length - 1 && term.length > 2, // the word that is being typed
      weights: { prefix: 0.2, fuzzy: 0 },
      boostDocument: url => (secondary.test(url) ? 0.4 : 1),
    })
    return results.map(({ id, page, heading, text, terms }) => ({ url: id, page, heading, text, terms }))
  }
}
