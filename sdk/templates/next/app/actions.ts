'use server'
import { redirect } from 'next/navigation'
import type { Poker } from '@/lib/poker'
import { backend, newTableId } from '@/server/conclave'
import { currentUser, signIn } from '@/server/user'

export async function enter(form: FormData) {
  await signIn(String(form.get('name') ?? ''))
}

export async function createTable(form: FormData) {
  await enter(form)
  const [id, user] = [newTableId(), await currentUser()]
  // A persistent room keeps its rounds and its chat when everybody has left.
  await backend().room<Poker>(id).open({ lasting: true, state: { owner: user?.id } })
  redirect(`/table/${id}`)
}
