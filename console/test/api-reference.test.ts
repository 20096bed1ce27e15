import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

test('the HTTP reference lists the fields of each request body that has no schema of its own', () => {
  const page = readFileSync(new URL('../../docs/reference/http.md', import.meta.url), 'utf8')
  const routes = page.split('\n### ').filter(route => route.includes('Request body: object'))
  expect(routes.length).toBeGreaterThan(0)
  expect(routes.filter(route => !route.includes('| field |')).map(route => route.split('\n')[0])).toEqual([])
})
