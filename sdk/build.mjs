// Builds the package in the working directory: a module for each of its exports, the types, and a line with each size.
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'

const pkg = JSON.parse(readFileSync('package.json', 'utf8'))
const external = Object.keys({ ...pkg.dependencies, ...pkg.peerDependencies, 'react/jsx-runtime': 1, 'node:*': 1 })
const sources = Object.values(pkg.exports)
  .flatMap(e => [e.default, e['react-native'] ?? []].flat())
  .map(file => file.replace('./dist/', 'src/').replace(/js$/, 'ts'))
  .map(file => (existsSync(file) ? file : `${file}x`))
const options = {
  bundle: true,
  format: 'esm',
  jsx: 'automatic',
  target: 'es2020', // Metro's Babel preset cannot read static blocks
  external,
}

rmSync('dist', { recursive: true, force: true })
await build({ ...options, entryPoints: sources, splitting: true, outdir: 'dist', sourcemap: true })
execFileSync('tsc', ['-p', '.'], { stdio: 'inherit' })

for (const source of sources) {
  const { outputFiles } = await build({ ...options, entryPoints: [source], minify: true, write: false })
  const size = gzipSync(outputFiles[0].contents, { level: 9 }).length
  const name = pkg.name + (sources.length > 1 ? source.replace(/^src|\.tsx?$/g, '') : '')
  console.log(`${name}: ${(size / 1000).toFixed(1)} kB minified and gzipped`)
  if (pkg.maxSize && size > pkg.maxSize) throw new Error(`${name} is larger than ${pkg.maxSize} bytes`)
}
