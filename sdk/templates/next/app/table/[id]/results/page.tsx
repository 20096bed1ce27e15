import Link from 'next/link'
import { Results } from '@/components/results'
import { loadResults } from '@/server/results'

export const dynamic = 'force-dynamic'

/** Shows what the webhook has saved. It remains when the table has ended. */
export default async function ResultsPage({ params }: { params: Promise<{ id: string }> }) {
  const saved = loadResults((await params).id)
  return (
    <main className="panel narrow">
      <h1>Saved results</h1>
      {saved ? <Results results={saved.results} /> : <p>Nothing is saved yet. Results arrive within a minute.</p>}
      <Link href="/">Create a new table</Link>
    </main>
  )
}
