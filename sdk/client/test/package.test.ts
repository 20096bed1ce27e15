// The built package, as apps get it.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import ts from 'typescript'
import { expect, test } from 'vitest'

const inPackage = (path: string) => join(import.meta.dirname, '..', path)

test('the client is about 30 kB minified and gzipped, and has no dependency', async () => {
  const entryPoints = [inPackage('dist/index.js')]
  const options = { bundle: true, minify: true, format: 'esm', target: 'es2020', write: false, metafile: true } as const
  const { outputFiles, metafile } = await build({ entryPoints, ...options })
  expect(gzipSync(outputFiles[0]!.contents, { level: 9 }).length).toBeLessThan(29_800)
  expect(Object.keys(metafile.inputs)).toHaveLength(1)
  const manifest = JSON.parse(readFileSync(inPackage('package.json'), 'utf8'))
  expect(Object.keys(manifest).filter(field => /dependencies/i.test(field))).toEqual([])
})

test('the published types are complete, and have no internals', () => {
  expect(readdirSync(inPackage('dist')).filter(file => file.endsWith('.d.ts'))).toEqual(['index.d.ts'])
  const types = inPackage('dist/index.d.ts')
  const program = ts.createProgram([types], { strict: true, target: ts.ScriptTarget.ES2020, types: [] })
  const errors = program.getSemanticDiagnostics(program.getSourceFile(types))
  expect(errors.map(e => e.messageText)).toEqual([])
  const text = readFileSync(types, 'utf8')
  expect(text.match(/(?<=class )\w+(?=<| extends)/g)?.sort()).toEqual(['Claim', 'ConclaveError', 'Room', 'Store'])
  expect(text).not.toMatch(/^\s*(private|protected) |\b(Core|Replica|Connection|Schemas)\b/m)
})
