import Link from 'next/link'
import { notFound } from 'next/navigation'
import { Results } from '@/components/results'
import { isTableId } from '@/server/conclave'
import { loadResults } from '@/server/results'

export const dynamic = 'force-dynamic'

/** Shows what the webhook has saved. It remains when the table has ended. */
export default async function ResultsPage({ params }: { params: Promise<{ id: string }> }) {
  const { id } = await params
  if (!isTableId(id)) notFound()
  const saved = loadResults(id)
  return (
    <main className="panel narrow">
      <h1>Saved results</h1>
      {saved ? <Results results={saved.results} /> : <p>No results are saved for this table.</p>}
      <p>The newest rounds can take a minute to appear here.</p>
      <Link href="/">Create a new table</Link>
    </main>
  )
}
