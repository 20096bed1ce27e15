// Builds the client: one module whose internal members have short names, and one file with the public types.
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { build, transform } from 'esbuild'
import { minify } from 'terser'
import { internalNames } from '../internals.mjs'
import { writePublicTypes } from '../public-types.mjs'

const target = 'es2020' // Metro's Babel preset cannot read static blocks

rmSync('dist', { recursive: true, force: true })
const options = {
  entryPoints: ['src/index.ts'],
  bundle: true,
  format: 'esm',
  target,
  outdir: 'dist',
  sourcemap: true,
  // An app's minifier cannot shorten the names of members. They would take a twentieth of the size.
  mangleProps: new RegExp(`^(${internalNames('src/index.ts').join('|')})$`),
}
// A minified build makes those names from the code's most frequent letters, which compress better.
const { mangleCache } = await build({ ...options, minifyIdentifiers: true, mangleCache: {}, write: false })
await build({ ...options, mangleCache })
writePublicTypes()

// Terser finds simplifications that the minifiers of most bundlers miss. Functions keep their names for stack traces.
const simplified = await minify(readFileSync('dist/index.js', 'utf8'), {
  module: true,
  ecma: 2020,
  mangle: false,
  compress: { passes: 2, hoist_funs: true, join_vars: false, inline: 0, reduce_funcs: false },
  format: { beautify: true, indent_level: 2, preserve_annotations: true },
  sourceMap: { content: readFileSync('dist/index.js.map', 'utf8'), url: 'index.js.map', includeSources: true },
})
writeFileSync('dist/index.js', `${simplified.code}\n`)
writeFileSync('dist/index.js.map', simplified.map)

const { code } = await transform(readFileSync('dist/index.js', 'utf8'), { minify: true, format: 'esm', target })
console.log(`@conclave/client: ${(gzipSync(code, { level: 9 }).length / 1000).toFixed(2)} kB minified and gzipped`)
