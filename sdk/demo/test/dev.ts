import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { binary, freePorts, sleep } from '../../test/cluster.js'

export interface Dev {
  /** The address of dev's pages. */
  url: string
  /** That of its first node. */
  server: string
  stop(): Promise<void>
  /** Runs the same command again, after `stop`. */
  again(): Promise<Dev>
}

/** Runs `conclave dev` on free ports, and resolves when it is ready. */
export async function startDev(...flags: string[]): Promise<Dev> {
  // dev wants four ports in a row, and three more.
  const [http, peer] = await freePorts(2, 4)
  return runDev(http!, ['--peer-port', `${peer}`, ...flags])
}

async function runDev(http: number, flags: string[]): Promise<Dev> {
  const dev = spawn(binary(), ['dev', '--http-port', `${http}`, ...flags], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(dev, 'exit')
  let output = ''
  dev.stdout.on('data', text => (output += text))
  while (!output.includes('Ctrl-C stops')) {
    if (dev.exitCode !== null) throw new Error(`dev has ended: ${output}`)
    await sleep(50)
  }
  const stop = async () => {
    dev.kill()
    await ended
  }
  const again = () => runDev(http, flags)
  return { url: `http://127.0.0.1:${http + 3}/`, server: `http://127.0.0.1:${http}`, stop, again }
}
