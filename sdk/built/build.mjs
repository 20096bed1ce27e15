// Makes the folder packages from what the other workspaces have built. It is committed: Go puts it into the program,
// and the package.json in the root of the repository exports it.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'

rmSync('packages', { recursive: true, force: true })
for (const name of ['client', 'react', 'livekit', 'compat', 'server', 'testing']) {
  mkdirSync(`packages/${name}`, { recursive: true })
  for (const file of readdirSync(`../${name}/dist`).filter(file => !file.endsWith('.map'))) {
    const code = readFileSync(`../${name}/dist/${file}`, 'utf8')
      // In the package for git URLs, they find each other by path. `conclave new` restores the names.
      .replace(/(from |import\()(['"])@conclave\/(client|react)\2/g, '$1$2../$3/index.js$2')
      .replace(/^\/\/# sourceMappingURL=.*\n/m, '')
    writeFileSync(`packages/${name}/${file}`, code)
  }
  const source = readFileSync(`../${name}/package.json`, 'utf8').replace(/"(\.\/)?dist\//g, '"./')
  const { scripts, files, dependencies, devDependencies, maxSize, typesVersions, ...pkg } = JSON.parse(source)
  // As peers, the packages share the app's one client with every package manager. The path keeps npm from looking for
  // the name in a registry.
  for (const other in dependencies) (pkg.peerDependencies ??= {})[other] = other.replace('@conclave/', 'file:../')
  // A tarball has no sibling directories, so it names their version.
  const setPeers = ranges => `npm pkg set ${Object.keys(dependencies).map(other => `peerDependencies.${other}=${ranges[other]}`).join(' ')}`
  if (dependencies) pkg.scripts = { prepack: setPeers(dependencies), postpack: setPeers(pkg.peerDependencies) }
  writeFileSync(`packages/${name}/package.json`, `${JSON.stringify(pkg, null, 2)}\n`)
}
