// A proxy that delays what is sent to a node's peer port. It has its own thread, because tests block theirs.
import { connect, createServer } from 'node:net'
import { parentPort, workerData } from 'node:worker_threads'

/** @type {{ from: number, to: number, ms: number }} */
const { from, to, ms } = workerData

createServer({ noDelay: true }, near => {
  const far = connect({ port: to, host: '127.0.0.1', noDelay: true })
  near.on('data', data => setTimeout(() => far.write(data), ms))
  near.on('close', () => setTimeout(() => far.destroy(), ms)).on('error', () => {})
  far.on('close', () => near.end()).on('error', () => {})
  far.pipe(near)
}).listen(from, '127.0.0.1', () => parentPort?.postMessage('listening'))
