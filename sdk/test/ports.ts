import { createServer, type Server } from 'node:net'

// Above the ports of the Go tests, and below those that the kernel gives to connections while a node is down.
const [lowestPort, blocks, portsInBlock] = [30_100, 52, 50]

/** An address at which nothing listens: its port is never given out. */
export const deadServer = `http://127.0.0.1:${lowestPort - 1}`

// A process claims a block by listening on its first port until it exits, so two processes never get the same ports.
const claims = new Map<number, Promise<Server | undefined>>()
let cursor = portsInBlock * Math.floor(Math.random() * blocks)

function listen(port: number): Promise<Server | undefined> {
  return new Promise(done => {
    const server = createServer()
      .on('error', () => done(undefined))
      .listen(port, '127.0.0.1', () => done(server.unref()))
  })
}

async function isFree(port: number): Promise<boolean> {
  const first = port - ((port - lowestPort) % portsInBlock)
  if (!claims.has(first)) claims.set(first, listen(first))
  const server = (await claims.get(first)) && (await listen(port))
  if (server) await new Promise(done => server.close(done))
  return !!server
}

/** Returns ports that are free, each with so many free ones in a row. */
export async function freePorts(n: number, row = 1): Promise<number[]> {
  const firsts: number[] = []
  for (let tries = 0; firsts.length < n; tries++) {
    if (tries > blocks * portsInBlock) throw new Error('no free ports found')
    const port = lowestPort + (cursor % (blocks * portsInBlock))
    cursor += row
    const free = await Promise.all(Array.from({ length: row }, (_, i) => isFree(port + i)))
    if (free.every(Boolean)) firsts.push(port)
  }
  return firsts
}
