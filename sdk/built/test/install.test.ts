import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { binary } from '../../test/cluster.js'

const root = join(import.meta.dirname, '../../..')
const folder = mkdtempSync(join(tmpdir(), 'conclave-install-'))
afterAll(() => rmSync(folder, { recursive: true }))

const run = (cwd: string, program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd })

/** Offline and with an empty cache, npm fails if it needs anything from a registry. */
const install = (app: string, ...args: string[]) =>
  run(app, 'npm', 'install', '--offline', '--no-audit', '--cache', join(app, '.cache'), ...args)

function emptyApp(name: string) {
  const app = join(folder, name)
  mkdirSync(app)
  writeFileSync(join(app, 'package.json'), '{"type":"module"}')
  return app
}

/** Compiles and runs a program with the packages. The hooks must use the app's own client and React. */
async function expectToWork(app: string, prefix: string) {
  for (const name of ['react', 'react-dom', '@types']) {
    symlinkSync(join(root, 'sdk/node_modules', name), join(app, 'node_modules', name))
  }
  writeFileSync(
    join(app, 'main.ts'),
    `import { ConclaveError } from '${prefix}/client'
    import { createRoomHooks } from '${prefix}/react'
    import '${prefix}/compat/daily'
    import { ConclaveError as ServerError } from '${prefix}/server'
    import '${prefix}/server/node'
    import '${prefix}/testing'
    import '${prefix}/testing/react'
    import { createElement } from 'react'
    import { renderToString } from 'react-dom/server'
    const { useRoom } = createRoomHooks<{ votes?: number }>()
    // @ts-expect-error the state has no such key
    const App = () => String(useRoom().get('vote'))
    try { renderToString(createElement(App)) }
    catch (e) { console.log(e instanceof ConclaveError && e instanceof ServerError) }`,
  )
  const tsc = join(root, 'sdk/node_modules/.bin/tsc')
  await run(app, tsc, '--strict', '--skipLibCheck', '--module', 'nodenext', '--types', 'react', 'main.ts')
  expect((await run(app, 'node', 'main.js')).stdout).toContain('true')
}

test('the packages install from a git URL', async () => {
  const repository = join(folder, 'conclave')
  for (const path of ['package.json', '.gitignore', 'sdk/.gitignore', 'sdk/package.json', 'sdk/built/packages']) {
    cpSync(join(root, path), join(repository, path), { recursive: true })
  }
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'].flatMap(s => ['-c', s])
  for (const args of [['init'], ['add', '.'], ['commit', '-m', 'all']]) {
    await run(repository, 'git', ...settings, ...args)
  }
  const app = emptyApp('from git')
  await install(app, '--allow-git=root', '--ignore-scripts', `git+file://${repository}`)
  await expectToWork(app, '@conclave/sdk')
})

// npm links a directory. With --install-links it installs a copy, as Yarn and Bun do.
test.each([false, true])('the packages install from the program, as copies: %s', async copies => {
  const app = emptyApp(`from files ${copies}`)
  await run(app, binary(), 'new', 'vendor/conclave', '--template', 'packages')
  const packages = ['client', 'react', 'compat', 'server', 'testing'].map(name => `./vendor/conclave/${name}`)
  await install(app, '--legacy-peer-deps', `--install-links=${copies}`, ...packages)
  await expectToWork(app, '@conclave')
})

test.each(['a fresh clone', 'the program'])('the packages install as tarballs from %s', async source => {
  const app = emptyApp(`tarballs of ${source}`)
  const names = ['client', 'server', 'testing', 'compat', 'react']
  if (source === 'the program') await run(app, binary(), 'new', 'sdk', '--template', 'packages')
  else {
    for (const path of ['prepack.mjs', 'built/packages', ...names.map(name => `${name}/package.json`)]) {
      cpSync(join(root, 'sdk', path), join(app, 'sdk', path), { recursive: true })
    }
  }
  const pack = (name: string) => run(join(app, 'sdk', name), 'npm', 'pack', '--silent', '--pack-destination', app)
  const tarballs = (await Promise.all(names.map(pack))).map(({ stdout }) => `./${stdout.trim()}`)
  rmSync(join(app, 'sdk'), { recursive: true })
  await install(app, ...tarballs.slice(0, 2))
  await install(app, '--legacy-peer-deps', ...tarballs.slice(2)) // React would come from a registry
  await expectToWork(app, '@conclave')
})
