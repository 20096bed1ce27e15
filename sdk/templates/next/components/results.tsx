import type { Result } from '@/lib/poker'

export function Results({ results }: { results: Result[] }) {
  return (
    <ol className="results">
      {results.map(({ story, votes, average }, round) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: rounds are only ever appended
        <li key={round}>
          <span>
            {story}
            <small>{votes.map(({ name, card }) => `${name}: ${card}`).join(' · ') || 'No votes'}</small>
          </span>
          <b>{average ?? '?'}</b>
        </li>
      ))}
    </ol>
  )
}
