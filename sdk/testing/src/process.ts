import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { clearTimeout, setTimeout } from 'node:timers'

/** The line that `conclave dev --ready-json` prints. */
export interface Ready {
  servers: string[]
  nodes: { id: string; url: string; pid: number }[]
  auth?: { key: string; operator_key: string; secret_file: string }
}

interface Launch {
  binary: string
  args: string[]
  cwd: string
  env: Record<string, string | undefined>
  timeout: number
  log?: (line: string) => void
}

/** Runs `conclave dev` until `stop` is called or this process ends. Resolves when the cluster is ready. */
export function launch({ binary, args, cwd, env, timeout, log }: Launch) {
  const child = spawn(binary, ['dev', '--ready-json', '--until-stdin-ends', ...args], { cwd, env })
  const handles = [child, ...(child.stdio as unknown as Socket[])]
  const closed = new Promise<void>(done => child.on('close', () => done()))
  child.stdin.on('error', () => undefined) // the child has already ended

  function stop() {
    for (const handle of handles) handle.ref()
    child.stdin.end()
    return closed
  }

  return new Promise<{ ready: Ready; stop: () => Promise<void> }>((resolve, reject) => {
    let output: string[] | undefined = [] // kept only until the cluster is ready
    const fail = (what: string) => {
      const text = output?.join('\n') ?? ''
      clearTimeout(timer)
      reject(new Error(`conclave dev ${what}:\n${text}`))
    }
    const timer = setTimeout(() => {
      fail(`was not ready within ${timeout} ms`)
      void stop()
    }, timeout)
    child.on('error', error => fail(`could not be started from ${binary} (${error.message})`))
    child.on('close', () => fail('has ended'))
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', line => {
        if (!line.startsWith('{"ready":')) {
          output?.push(line)
          return log?.(line)
        }
        clearTimeout(timer)
        output = undefined
        for (const handle of handles) handle.unref() // a forgotten `stop` must not keep the test runner alive
        resolve({ ready: JSON.parse(line), stop })
      })
    }
  })
}
