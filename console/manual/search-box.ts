// The search field. The index is loaded when somebody first uses it.
import { createSearch, type Found } from './search.js'
import { stemOf } from './words.js'

const root = new URL('.', import.meta.url)
const shownResults = 10

function element(tag: string, ...children: (Node | string)[]): HTMLElement {
  const made = document.createElement(tag)
  made.append(...children)
  return made
}

/** Returns the words around the first match, with the matches marked. */
function excerpt({ text, terms }: Found): (Node | string)[] {
  const pieces = text.split(/([\p{L}\p{N}]+)/u)
  const matches = (piece: string) => terms.includes(stemOf(piece) ?? '')
  const from = Math.max(0, pieces.findIndex(matches) - 12)
  const shown = pieces.slice(from, from + 56).map(piece => (matches(piece) ? element('mark', piece) : piece))
  return [from ? '…' : '', ...shown, from + 56 < pieces.length ? '…' : '']
}

function item(found: Found): HTMLElement {
  const title = found.heading === found.page ? found.page : `${found.page} › ${found.heading}`
  const link = element('a', element('strong', title), element('span', ...excerpt(found)))
  link.setAttribute('href', new URL(found.link, root).href)
  return element('li', link)
}

export function connectSearch(box: HTMLElement): void {
  const input = box.querySelector('input')!
  const results = box.querySelector<HTMLElement>('.results')!
  const [status, list] = [results.querySelector('p')!, results.querySelector('ol')!]
  let search: Promise<ReturnType<typeof createSearch>> | undefined

  const update = async () => {
    results.hidden = !input.value.trim()
    if (!search) status.textContent = 'Loading the index…'
    search ??= fetch(new URL('search.json', root)).then(async response => createSearch(await response.json()))
    try {
      const found = (await search)(input.value).slice(0, shownResults)
      list.replaceChildren(...found.map(item))
      status.textContent = found.length ? '' : 'Nothing in the manual matches.'
    } catch {
      search = undefined
      status.textContent = 'The search index could not be loaded.'
    }
  }
  const move = (by: number) => {
    const stops = [input, ...list.querySelectorAll('a')] as HTMLElement[]
    stops[stops.indexOf(document.activeElement as HTMLElement) + by]?.focus()
  }
  const keys: Record<string, () => void> = {
    ArrowDown: () => move(1),
    ArrowUp: () => move(-1),
    Escape: () => {
      input.focus()
      results.hidden = true
    },
  }

  input.addEventListener('input', update)
  input.addEventListener('click', update)
  box.addEventListener('keydown', event => {
    if (event.key === 'Enter' && event.target === input) void update().then(() => list.querySelector('a')?.click())
    if (!keys[event.key]) return
    event.preventDefault()
    keys[event.key]!()
  })
  // The search stays in the address of the page that is left, so that the Back button finds it again.
  list.addEventListener('click', () => {
    history.replaceState(null, '', `?${new URLSearchParams({ search: input.value })}${location.hash}`)
  })
  document.addEventListener('click', event => {
    if (event.target !== input) results.hidden = true
  })
  document.addEventListener('keydown', event => {
    if (event.key !== '/' || event.target === input) return
    event.preventDefault()
    input.focus()
  })
  const searchAsInAddress = () => {
    input.value = new URLSearchParams(location.search).get('search') ?? ''
    if (input.value) void update()
  }
  addEventListener('pageshow', event => event.persisted && searchAsInAddress())
  searchAsInAddress()
}
