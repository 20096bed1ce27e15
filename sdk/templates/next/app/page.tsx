import { NameForm } from '@/components/name-form'
import { currentUser } from '@/server/user'
import { createTable } from './actions'

export default async function Home() {
  return <NameForm action={createTable} name={(await currentUser())?.name} button="Create a table" />
}
