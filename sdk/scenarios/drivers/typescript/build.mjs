// Bundles the driver into $OUT, with the built packages of this tree or, if $COMMIT is set, with those of that release.
import { execSync } from 'node:child_process'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'

const { OUT, COMMIT } = process.env
const packages = 'sdk/built/packages'
if (COMMIT) execSync(`git archive ${COMMIT} ${packages} | tar -x -C "$OUT"`)
const built = name => resolve(COMMIT ? OUT : '.', packages, name, 'index.js')
await build({
  entryPoints: [join(import.meta.dirname, process.argv[2] ?? 'driver.ts')],
  outfile: join(OUT, 'driver.cjs'),
  alias: { '@conclave/client': built('client'), '@conclave/server': built('server') },
  bundle: true,
  platform: 'node',
  target: 'es2022',
})
