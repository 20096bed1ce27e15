import { createBackend } from '@conclave/server'
import type { Poker } from '@/lib/poker'

export function env(name: string): string {
  const value = process.env[name]
  if (!value) throw new Error(`${name} is not set. Use \`npm run dev\`, or see "In production" in the README.`)
  return value
}

/** This is a function so that `next build` needs no secrets. */
export const backend = () =>
  createBackend({ servers: env('CONCLAVE_SERVER'), key: { id: env('CONCLAVE_KEY'), secret: env('CONCLAVE_SECRET') } })

/** A table's id is the name of its room. Everybody who knows it may join. */
export const newTableId = () => crypto.randomUUID()
export const isTableId = (id: string) => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(id)

/** Returns the user who created a table, or `undefined` if the table has ended or never existed. */
export const ownerOf = async (id: string) => (isTableId(id) ? backend().room<Poker>(id).get('owner') : undefined)
