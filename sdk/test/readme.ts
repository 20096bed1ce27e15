import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'

/** Joins the TypeScript samples of a package's README into one file, checks its types, and returns its path. */
export async function compileReadme(directory: string): Promise<string> {
  const samples = [...readFileSync(join(directory, 'README.md'), 'utf8').matchAll(/```tsx?\n(.*?)```/gs)]
  if (!samples.length) throw new Error(`the README in ${directory} has no samples`)
  const output = join(directory, '.readme')
  mkdirSync(output, { recursive: true })
  writeFileSync(join(output, 'samples.test.tsx'), samples.map(sample => sample[1]).join('\n'))
  writeFileSync(join(output, 'tsconfig.json'), '{ "extends": "../test/tsconfig.json", "include": ["*.tsx"] }')
  const tsc = join(import.meta.dirname, '../node_modules/.bin/tsc')
  await promisify(execFile)(tsc, ['-p', output]).catch(error => {
    throw new Error(error.stdout)
  })
  return join(output, 'samples.test.tsx')
}
