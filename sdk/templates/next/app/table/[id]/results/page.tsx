import Link from 'next/link'
import { notFound } from 'next/navigation'
import { Results } from '@/components/results'
import { isTableId, ownerOf } from '@/server/conclave'
import { loadResults } from '@/server/results'

export const dynamic = 'force-dynamic'

/** Shows what the webhook has saved. It remains when the table has ended. */
export default async function ResultsPage({ params }: { params: Promise<{ id: string }> }) {
  const { id } = await params
  if (!isTableId(id)) notFound()
  // The saved results need no node, so an outage must not hide them.
  const hasEnded = await ownerOf(id).then(owner => !owner, () => false)
  const saved = loadResults(id)
  return (
    <main className="panel narrow">
      <h1>{hasEnded ? 'This table has ended, or does not exist' : 'Saved results'}</h1>
      {saved && <Results results={saved.results} />}
      {!hasEnded && <p>The newest rounds can take a minute to appear here.</p>}
      <Link href="/">Create a new table</Link>
    </main>
  )
}
