import { statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { delimiter, dirname, join, resolve } from 'node:path'

const fileName = process.platform === 'win32' ? 'conclave.exe' : 'conclave'

/**
 * Returns the path of the `conclave` binary. It is the first of: the environment variable `CONCLAVE`;
 * `.conclave/conclave` in `root` or a directory above it; the binary of the npm package `conclave`; and `conclave` in
 * the `PATH`. If there is none, the error says how to install it.
 */
export function findBinary(root = process.cwd()): string {
  const { CONCLAVE: given, PATH = '' } = process.env
  if (given) {
    if (isFile(given)) return resolve(given)
    throw new Error(`The environment variable CONCLAVE must be the path of the binary, but ${given} is not a file.`)
  }
  const app = resolve(root)
  const found = [
    ...ancestors(app).map(dir => join(dir, '.conclave', fileName)),
    ...packaged(app),
    // npm adds its launchers to the PATH. They are scripts, and `packaged` has already found the binary behind them.
    ...PATH.split(delimiter).flatMap(dir => (dir && !dir.includes('node_modules') ? join(dir, fileName) : [])),
  ].find(isFile)
  if (found) return found
  throw new Error(`The conclave binary is not installed. Run this once, in a clone of Conclave's repository:

  go install ./cmd/conclave

Go's bin directory must be in your PATH. Without Go, copy the binary from a release archive to
${join(app, '.conclave', fileName)}`)
}

const ancestors = (dir: string): string[] => (dirname(dir) === dir ? [dir] : [dir, ...ancestors(dirname(dir))])

function packaged(app: string): string[] {
  try {
    return [
      createRequire(join(app, 'package.json')).resolve(`@conclave/${process.platform}-${process.arch}/${fileName}`),
    ]
  } catch {
    return [] // the package is optional
  }
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile()
  } catch {
    return false // missing, or in a directory that this user may not read
  }
}
