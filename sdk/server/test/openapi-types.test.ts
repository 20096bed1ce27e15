import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import openapiTS, { astToString } from 'openapi-typescript'
import ts from 'typescript'
import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'

const requests = `
import type { operations } from './api'
type Body<O extends keyof operations> = NonNullable<operations[O]['requestBody']> extends
  { content: { 'application/json': infer B } } ? B : never

export const acquire: Body<'acquireLock'> = { ttl_ms: 1000 }
export const open: Body<'openRoom'> = { lasting: true }
export const webhook: Body<'putWebhook'> = { url: 'https://example.com', key: 'k' }
export const member: Body<'addMember'> = { id: 'n4', peer_addr: 'n4:7500' }
// @ts-expect-error The id is missing.
export const nobody: Body<'addMember'> = { peer_addr: 'n4:7500' }
// @ts-expect-error There is no such verb.
export const patch: Body<'patchKey'> = { subtract: 1 }
`

test('with the default settings of openapi-typescript, a request needs only its required fields', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'openapi-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const text = readFileSync(join(import.meta.dirname, '../../../api/openapi.yaml'), 'utf8')
  const document = JSON.stringify(parse(text, { merge: true, maxAliasCount: -1 }))
  writeFileSync(join(folder, 'api.ts'), astToString(await openapiTS(JSON.parse(document))))
  writeFileSync(join(folder, 'requests.ts'), requests)
  const program = ts.createProgram([join(folder, 'requests.ts')], { strict: true, types: [], lib: ['lib.es5.d.ts'] })
  const errors = ts.getPreEmitDiagnostics(program).map(e => ts.flattenDiagnosticMessageText(e.messageText, '\n'))
  expect(errors).toEqual([])
})
