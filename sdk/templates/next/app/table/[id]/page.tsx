import { redirect } from 'next/navigation'
import { enter } from '@/app/actions'
import { NameForm } from '@/components/name-form'
import { JoinTable } from '@/components/table'
import { env, ownerOf } from '@/server/conclave'
import { currentUser } from '@/server/user'

export default async function TablePage({ params }: { params: Promise<{ id: string }> }) {
  const [{ id }, user] = await Promise.all([params, currentUser()])
  if (!(await ownerOf(id))) redirect(`/table/${encodeURIComponent(id)}/results`)
  if (!user) return <NameForm action={enter} button="Join the table" />
  return <JoinTable id={id} user={user.id} servers={env('CONCLAVE_SERVER')} />
}
