// Full-text search of the manual's sections. The page and the tests of its ranking share it.
import MiniSearch, { type SearchOptions } from 'minisearch'
import { createDefinitions } from './definitions.js'
import { keywords } from './keywords.js'
import { stemOf, stemsOf, synonymsOf, wordsOf } from './words.js'

/** One item of search.json, which docs/site/sections.go describes. */
export interface Section {
  url: string
  page: string
  heading: string
  passages?: string[]
  topics?: string[]
  code?: string
  definitions?: Definition[]
  terms?: Definition[]
}

export interface Definition {
  names: string[]
  anchor: string
  passage: number
}

export interface Found {
  /** The section. */
  url: string
  /** The section, or the row in it that defines a name. */
  link: string
  page: string
  heading: string
  /** The passage that matches best. */
  text: string
  /** The stems that have matched. */
  terms: string[]
}

/** One word of a question: for each section that has it in some form, a score and the stems that stand for it. */
type Matches = Map<number, { score: number; terms: string[] }>

/** These pages and sections repeat the words of the others, and are rarely what a question is about. */
const secondary =
  /^(reference\/(?!errors)|contributing|testing|index|source\/CHANGELOG)|#(from-010|work.*-package|random-hist|tests$|development|what-.*-tested)/

/** These are about one language, vendor, release or feature, and answer a question only if it names that subject. */
const special =
  /^(migrating-|client\.|design|benchmarks|upgrade.*#(from|data|steps)|cli\.)|sdk\/(python|dart|kotlin|swift|compat|livekit)|^guides.*#(go|typescript|websocket-frames|how-lost.*|on-reconnect|limits|who-may-write)$/

/** Words in the titles of those pages that name no subject. */
const general = stemsOf('conclave session store data client room meeting app lock message key line start work')

const sum = (numbers: number[]) => numbers.reduce((total, n) => total + n, 0)

function createIndex(sections: Section[]): (stem: string, isBeingTyped: boolean) => Matches {
  const index = new MiniSearch({
    fields: ['page', 'heading', 'keywords', 'lead', 'text', 'code'],
    tokenize: stemsOf,
    processTerm: stem => stem,
    searchOptions: {
      tokenize: stem => [stem],
      boost: { page: 0.5, heading: 1.6, keywords: 1.6, lead: 0.4, code: 0.25 },
      bm25: { k: 1.2, b: 0.5, d: 0.2 },
    },
  })
  index.addAll(
    sections.map(({ url, page, heading, passages = [], code }, id) => {
      return { id, page, heading, keywords: keywords[url], lead: passages[0], text: passages.join(' '), code }
    }),
  )
  return (stem, isBeingTyped) => {
    const matches: Matches = new Map()
    const add = (term: string, weight: number, options?: SearchOptions) => {
      const results = index.search(term, options)
      // A rare synonym must not count for more than the word itself.
      const best = Math.max(0, ...[...matches.values()].map(({ score }) => score)) || Number.POSITIVE_INFINITY
      const scale = weight * Math.min(1, best / (results[0]?.score ?? 1))
      for (const { id, score, terms } of results) {
        const known = matches.get(id)
        matches.set(id, {
          score: Math.max(known?.score ?? 0, score * scale),
          terms: [...(known?.terms ?? []), ...terms],
        })
      }
    }
    add(stem, 1)
    const isKnown = matches.size > 0
    for (const synonym of synonymsOf(stem)) add(synonym, 0.6)
    if (isBeingTyped && stem.length > 2) add(stem, isKnown ? 0.3 : 1, { prefix: true })
    return matches
  }
}

/** Returns a function that finds the manual's most frequent word within one or two typing errors of an unknown word. */
function createSpelling(sections: Section[]): (word: string) => string {
  const texts = sections.map(({ url, heading, passages, code }) => `${heading} ${keywords[url]} ${passages} ${code}`)
  const counts = new Map<string, number>()
  for (const word of wordsOf(texts.join(' ').toLowerCase())) counts.set(word, (counts.get(word) ?? 0) + 1)
  const stems = new Set([...counts.keys()].map(stemOf))
  const words = new MiniSearch({ idField: 'word', fields: ['word'] })
  words.addAll([...counts.keys()].map(word => ({ word })))
  return typed => {
    const word = typed.toLowerCase()
    const stem = stemOf(word)
    if (!stem || word.length < 4 || stems.has(stem) || synonymsOf(stem).length) return typed
    const swapped = [...word].slice(1).map((letter, i) => word.slice(0, i) + letter + word[i] + word.slice(i + 2))
    const within = (fuzzy: number): string[] => words.search(word, { fuzzy }).map(({ id }) => id)
    const near = [...swapped.filter(other => counts.has(other)), ...within(1)]
    const candidates = near.length || word.length < 8 ? near : within(2)
    return candidates.filter(other => other[0] === word[0]).sort((a, b) => counts.get(b)! - counts.get(a)!)[0] ?? typed
  }
}

export function createSearch(sections: Section[]): (question: string) => Found[] {
  const [match, correct, define] = [createIndex(sections), createSpelling(sections), createDefinitions(sections)]
  const stemmed = sections.map(({ url, page, heading, passages = [], topics = [] }) => ({
    titles: [heading, ...(keywords[url]?.split(', ') ?? []), ...topics].map(stemsOf),
    page: stemsOf(page),
    passages: passages.map(stemsOf),
  }))

  /** Scores a section by its words, and higher if they stand in one passage, in its heading, or in its keywords. */
  function assess(id: number, words: Matches[]): { score: number; found: Found } {
    const { url, page, heading, passages = [], code = '' } = sections[id]!
    const stems = stemmed[id]!
    const terms = words.flatMap(word => word.get(id)?.terms ?? [])
    const rarity = words.map(word => Math.log(1 + sections.length / word.size))
    /** Returns how much of the question a text has. */
    const share = (text: string[]) =>
      sum(words.map((word, i) => (word.get(id)?.terms.some(term => text.includes(term)) ? rarity[i]! : 0))) /
      sum(rarity)
    /** Returns how much of a title the question has. */
    const asked = (title: string[]) => title.filter(stem => terms.includes(stem)).length / (title.length || 1)

    const shares = stems.passages.map(share)
    const inOnePassage = Math.max(0, ...shares)
    const inTitles = share([...stems.titles.flat(), ...stems.page])
    const likeATitle = Math.max(...stems.titles.map(title => share([...title, ...stems.page]) * asked(title)))
    const isNamed = stems.page.some(stem => terms.includes(stem) && !general.includes(stem))
    const weight = secondary.test(url) ? 0.45 : special.test(url) && !isNamed ? 0.55 : 1
    const relevance = sum(words.map(word => (word.get(id)?.score ?? 0) ** 0.5)) * share(terms) ** 0.5
    const text = passages.slice(shares.indexOf(inOnePassage)).join(' ') || code
    return {
      score: relevance * weight * (1 + 0.5 * inOnePassage ** 2 + 0.7 * inTitles + 1.2 * likeATitle),
      found: { url, link: url, page, heading, text, terms },
    }
  }

  return question => {
    const typed = wordsOf(question)
    const asked = typed.flatMap(word => stemOf(correct(word)) ?? [])
    const words = [...new Set(asked)].map(stem => match(stem, stem === asked.at(-1)))
    // People write "roll back" and "log in" where the manual has one word.
    for (const [i, next] of typed.slice(1).entries()) {
      const joined = match(stemOf(typed[i] + next) ?? '', false)
      for (const word of [typed[i]!, next]) {
        const matches = words[[...new Set(asked)].indexOf(stemOf(word) ?? '')]
        for (const [id, found] of joined) if (found.score > (matches?.get(id)?.score ?? 0)) matches?.set(id, found)
      }
    }
    const known = words.filter(word => word.size)
    const ranked = [...new Set(known.flatMap(word => [...word.keys()]))]
      .map(id => assess(id, known))
      .sort((a, b) => b.score - a.score)
    const defined = define(question).map(found => ({ ...found, terms: asked }))
    return [...defined, ...ranked.map(({ found }) => found).filter(({ url }) => !defined.some(d => d.url === url))]
  }
}
