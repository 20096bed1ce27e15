// Builds the console's page, the script and style sheet of the manual, and its generated reference pages. Go puts them
// into the binary. The built files are committed, so that Go alone builds Conclave.
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { apiPages } from './manual/api-reference.mjs'
import { typeScriptPages } from './manual/typescript-reference.mjs'

const maxSize = 150_000

const forBrowsers = {
  bundle: true,
  minify: true,
  format: 'esm',
  target: ['es2022', 'chrome111', 'firefox115', 'safari16.4'],
  legalComments: 'none',
  metafile: true,
}

const { metafile } = await build({
  entryPoints: [
    { in: 'src/main.tsx', out: 'console' },
    { in: 'src/style/all.css', out: 'console' },
  ],
  outdir: 'page',
  ...forBrowsers,
  jsx: 'automatic',
  define: { 'process.env.NODE_ENV': '"production"' },
  alias: {
    // The sources, not what was built of them, so that the result does not depend on an earlier build.
    '@conclave/client': '../sdk/client/src/index.ts',
    '@conclave/react': '../sdk/react/src/index.tsx',
    // React alone would take half of the size. Preact has its API, so the hooks and the libraries run unchanged.
    react: 'preact/compat',
    'react-dom': 'preact/compat',
  },
})

appendLicences('page/console.js', metafile)

const manual = await build({
  entryPoints: [
    { in: 'manual/main.ts', out: 'manual' },
    { in: 'manual/style.css', out: 'manual' },
  ],
  outdir: '../docs/site/page',
  ...forBrowsers,
})
appendLicences('../docs/site/page/manual.js', manual.metafile)

const references = {
  ...apiPages(readFileSync('../api/openapi.yaml', 'utf8')),
  ...typeScriptPages('../sdk/built/packages', ['client', 'react', 'server', 'testing', 'livekit']),
}
for (const [name, page] of Object.entries(references)) writeFileSync(`../docs/reference/${name}.md`, page)

const sizes = readdirSync('page').map(file => gzipSync(readFileSync(`page/${file}`), { level: 9 }).length)
const size = sizes.reduce((sum, n) => sum + n)
console.log(`console: ${(size / 1000).toFixed(1)} kB gzipped`)
if (size >= maxSize) throw new Error(`the console must stay below ${maxSize} bytes`)

/** The licences of the libraries ask for their texts in every copy. */
function appendLicences(script, { inputs }) {
  const folders = Object.keys(inputs).flatMap(file => /^node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? [])
  for (const folder of [...new Set(folders)].sort()) {
    const file = readdirSync(folder).find(name => /^license/i.test(name))
    const licence = readFileSync(`${folder}/${file}`, 'utf8').replaceAll('\r', '').trim()
    appendFileSync(script, `/*! ${folder.replace('node_modules/', '')}\n${licence}\n*/\n`)
  }
}
