/** A piece of a line of YAML or JSON. Plain text has no kind. */
export interface Token {
  text: string
  kind?: 'comment' | 'name' | 'variable' | 'literal'
}

const pieces = new RegExp(
  [
    /(?<comment>(?<=^|\s)#.*)/,
    /(?<name>"(?:[^"\\]|\\.)*"(?=\s*:)|(?<=^|[\s{,[])[^\s"'#:,[\]{}]+(?=:(?:\s|$)))/,
    /(?<variable>\$[A-Za-z][\w-]*)/,
    /(?<literal>(?<=^|[\s:,[])(?:true|false|null|-?\d+(?:\.\d+)?(?:[KMGT]iB)?)(?=$|[\s,\]}]))/,
    /"[^"\\$]*"|'[^'$]*'/, // so that a # in a string begins no comment
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
)

/** Longer lines are not highlighted, since the search for a closing quote may take quadratic time. */
const longestLine = 500

/** Splits a line for highlighting. The pieces together are exactly the line. */
export function tokens(line: string): Token[] {
  const found: Token[] = []
  let end = 0
  for (const match of line.length > longestLine ? [] : line.matchAll(pieces)) {
    const kind = Object.entries(match.groups!).find(([, text]) => text)?.[0] as Token['kind']
    if (!kind) continue
    if (match.index > end) found.push({ text: line.slice(end, match.index) })
    found.push({ text: match[0], kind })
    end = match.index + match[0].length
  }
  return end < line.length ? [...found, { text: line.slice(end) }] : found
}
