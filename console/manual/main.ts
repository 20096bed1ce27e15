// The script of the manual's pages, which package docs/site serves. They can be read without it.
import { decorate, markFlag } from './code.js'
import { connectSearch } from './search-box.js'
import { labelCells, markLongNames } from './tables.js'

const narrow = matchMedia('(max-width: 860px)')
const pages = document.querySelector('details')!
const foldIfNarrow = () => (pages.open = !narrow.matches)
narrow.addEventListener('change', foldIfNarrow)
foldIfNarrow()
const current = pages.querySelector<HTMLElement>('[aria-current]')
if (current) pages.parentElement!.scrollTop = current.offsetTop - innerHeight / 2

connectSearch(document.querySelector('search')!)
for (const code of document.querySelectorAll<HTMLElement>('pre > code')) decorate(code)
for (const code of document.querySelectorAll<HTMLElement>(':not(pre) > code')) markFlag(code)
for (const table of document.querySelectorAll('table')) labelCells(table)
for (const table of document.querySelectorAll('table')) markLongNames(table)
