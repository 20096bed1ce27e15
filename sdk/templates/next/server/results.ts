// Replace this file with your database. For now each table's results are a JSON file.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import type { Result } from '@/lib/poker'
import { isTableId } from './conclave'

export interface Saved {
  /** The revision of the room that these results come from. */
  rev: number
  results: Result[]
}

const directory = () => process.env.RESULTS_DIRECTORY ?? '.results'

export function loadResults(table: string): Saved | undefined {
  const file = `${directory()}/${table}.json`
  return isTableId(table) && existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined
}

/** A webhook delivery can arrive twice, so only a higher revision replaces what is saved. */
export function saveResults(table: string, saved: Saved) {
  if (!isTableId(table) || saved.rev <= (loadResults(table)?.rev ?? 0)) return
  const file = `${directory()}/${table}.json`
  mkdirSync(directory(), { recursive: true })
  writeFileSync(`${file}.new`, JSON.stringify(saved), { flush: true })
  renameSync(`${file}.new`, file)
}
