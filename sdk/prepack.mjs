// Runs before `npm pack` in a package's directory. A fresh clone has no dist, so it gets the committed build.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'

if (!existsSync('dist')) {
  const built = `../built/packages/${basename(process.cwd())}`
  mkdirSync('dist')
  for (const file of readdirSync(built).filter(file => file !== 'package.json')) {
    const code = readFileSync(`${built}/${file}`, 'utf8')
    writeFileSync(`dist/${file}`, code.replace(/(['"])\.\.\/(client|react)\/index\.js\1/g, '$1@conclave/$2$1'))
  }
}
