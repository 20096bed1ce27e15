'use client'

/** Shows why the page has failed, such as a table that has ended before this visitor could join it. */
export default function TableError({ error }: { error: Error }) {
  return <main className="panel narrow"><h1>{error.message}</h1></main>
}
