// Joins a room through a relay with the runtime's own WebSocket, and writes while the relay is down for a second.
//   node outage.mjs ROOM PORT
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinRoom } from '../dist/index.js'

const [name, nodePort] = process.argv.slice(2)
const sockets = []
let isDown = false
const relay = createServer(socket => {
  if (isDown) return socket.resetAndDestroy()
  sockets.push(socket)
  pipeline(socket, connect(Number(nodePort), '127.0.0.1'), socket, () => undefined)
})
await once(relay.listen(0, '127.0.0.1'), 'listening')
const room = await joinRoom(name, { servers: `http://127.0.0.1:${relay.address().port}`, timeout: 60_000 })

isDown = true
for (const socket of sockets) socket.destroy()
// An attempt whose failure goes unnoticed takes 10 s.
const written = room.set('k', 1, { deadline: 9_500 })
await sleep(1_000)
isDown = false
await written
console.log('written')
await room.leave()
process.exit()
