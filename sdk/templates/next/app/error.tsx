'use client'
import { ConclaveError } from '@conclave/client'

/** Shows why a page has failed. In production, Next.js withholds the message of an error on the server. */
export default function Failure({ error }: { error: Error }) {
  // The token route has refused this visitor, for example because the table has just ended.
  if (error instanceof ConclaveError && error.code === 'forbidden')
    return <main className="panel narrow"><h1>{error.message}</h1></main>
  return (
    <main className="panel narrow">
      <h1>The tables are not available just now</h1>
      <p>Something has failed on our side, or you are offline.</p>
      <button type="button" className="primary" onClick={() => location.reload()}>Try again</button>
    </main>
  )
}
