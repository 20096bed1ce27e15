// Makes the package `conclave`, and one package for each platform with the program. npm installs only the one that
// fits. `--all` builds for all platforms, as a release needs it. Without it, the build is for this one, and quick: it
// uses what `go build` has compiled before.
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'

const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
const all = ['linux', 'darwin', 'win32'].flatMap(os => ['x64', 'arm64'].map(cpu => ({ os, cpu })))
const release = process.argv.includes('--all')
const platforms = release ? all : [{ os: process.platform, cpu: process.arch }]

/** Begins a package, with what all of them have. */
function make(name, folder, rest) {
  mkdirSync(folder, { recursive: true })
  const pkg = { name, version, license: 'Apache-2.0', ...rest }
  writeFileSync(`${folder}/package.json`, `${JSON.stringify(pkg, null, 2)}\n`)
  copyFileSync('../../LICENSE', `${folder}/LICENSE`)
}

rmSync('dist', { recursive: true, force: true })
for (const { os, cpu } of platforms) {
  const folder = `dist/${os}-${cpu}`
  const program = os === 'win32' ? 'conclave.exe' : 'conclave'
  make(`@conclave/${os}-${cpu}`, folder, {
    description: `The program of Conclave for ${os} on ${cpu}. Install the package conclave instead`,
    os: [os],
    cpu: [cpu],
    files: [program],
    preferUnplugged: true, // Yarn cannot run a program from within an archive
  })
  const target = { CGO_ENABLED: '0', GOOS: os === 'win32' ? 'windows' : os, GOARCH: cpu === 'x64' ? 'amd64' : cpu }
  const flags = ['-ldflags', `-s -w -X main.version=${version}`, '-o', `${folder}/${program}`]
  execFileSync('go', ['build', ...(release ? ['-trimpath'] : []), ...flags, '../../cmd/conclave'], {
    stdio: 'inherit',
    env: { ...process.env, ...(release && target) },
  })
}

make('conclave', 'dist/conclave', {
  description: 'Shared state for realtime rooms that cannot lose an update: the program',
  type: 'module',
  bin: { conclave: 'conclave.js' },
  files: ['conclave.js'],
  engines: { node: '>=26' },
  optionalDependencies: Object.fromEntries(platforms.map(({ os, cpu }) => [`@conclave/${os}-${cpu}`, version])),
})
for (const file of ['conclave.js', 'README.md']) copyFileSync(file, `dist/conclave/${file}`)
