import Link from 'next/link'

export default function NoSuchTable() {
  return (
    <main className="panel narrow">
      <h1>There is no such table</h1>
      <p>Check that you have copied the whole link.</p>
      <Link href="/">Create a new table</Link>
    </main>
  )
}
