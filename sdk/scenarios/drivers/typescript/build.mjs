// Bundles the driver into $OUT, with the built client of this tree or, if $COMMIT is set, with that release's client.
import { execSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'

const { OUT, COMMIT } = process.env
const built = 'sdk/built/packages/client/index.js'
let client = resolve(built)
if (COMMIT) {
  execSync(`git archive ${COMMIT} sdk | tar -x -C "$OUT"`)
  // Releases without committed packages were bundled from their sources in the same way.
  client = [built, 'sdk/client/src/index.ts'].map(file => join(OUT, file)).find(existsSync)
}
await build({
  entryPoints: [join(import.meta.dirname, process.argv[2] ?? 'driver.ts')],
  outfile: join(OUT, 'driver.cjs'),
  alias: { '@conclave/client': client, '@conclave/server': resolve('sdk/built/packages/server/index.js') },
  bundle: true,
  platform: 'node',
  target: 'es2022',
})
