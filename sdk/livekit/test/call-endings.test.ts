// How a real LiveKit server reports the ways in which a call can end. The participants open only the signalling
// connection, so no browser is needed.
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { joinRoom } from '@conclave/client'
import { RoomServiceClient } from 'livekit-server-sdk'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { Cluster, sleep } from '../../test/cluster.js'
import { Receiver } from '../../test/receiver.js'
import { key, LiveKit, program, secret, sign } from './server.js'

describe.skipIf(!program)('with a real LiveKit server', () => {
  const dir = mkdtempSync(join(tmpdir(), 'call-'))
  let livekit: LiveKit
  let service: RoomServiceClient
  let cluster: Cluster
  let receiver: Receiver
  beforeAll(async () => {
    receiver = await Receiver.start()
    const keys = receiver.keysFile(dir, `{id: ${key}, secret_file: livekit, format: livekit}`)
    writeFileSync(join(dir, 'livekit'), secret)
    cluster = await Cluster.start(['--auth', 'jwt', '--keys', keys])
    livekit = await LiveKit.start([`${cluster.servers[1]}/v1/livekit/webhook`, process.env.RECORDER ?? []].flat())
    service = new RoomServiceClient(`http://127.0.0.1:${livekit.port}`, key, secret)
  })
  afterAll(async () => {
    receiver?.close()
    await Promise.all([livekit?.stop(), cluster?.stop()])
    rmSync(dir, { recursive: true })
  })

  /** Joins the call. Returns a function that waits for the token with which LiveKit replaces that of the backend. */
  async function joinCall(token: string): Promise<() => Promise<string>> {
    const socket = new WebSocket(`ws://127.0.0.1:${livekit.port}/rtc?protocol=15&access_token=${token}`)
    onTestFinished(() => socket.terminate())
    let renewed: string | undefined
    socket.on('message', frame => {
      renewed ??= /eyJ[\w-]+\.[\w-]+\.[\w-]{43}/.exec(String(frame))?.[0]
    })
    await once(socket, 'message')
    return async () => {
      while (!renewed) await sleep(50)
      return renewed
    }
  }

  /** Ada joins the call and the room, and votes. */
  async function vote(name: string) {
    const token = await sign('Ada', name)
    const room = await joinRoom(name, { servers: cluster.servers, token, WebSocket })
    onTestFinished(() => room.leave().catch(() => {}))
    await room.set('vote', 'pizza')
    await joinCall(token)
    return { room, token }
  }

  async function readVote(room: string, token: string): Promise<number> {
    const url = `${cluster.servers[0]}/v1/rooms/${room}/stores/default/keys/vote`
    return (await fetch(url, { headers: { authorization: `Bearer ${token}` } })).status
  }

  const eventually = (read: () => Promise<number>) => expect.poll(read, { timeout: 120_000 })

  test('ending the call for everybody ends the session, although a peer is still connected', async () => {
    const { token } = await vote('deleted')
    await service.deleteRoom('deleted')
    await eventually(() => readVote('deleted', token)).toBe(404)
  })

  test('a participant who is removed before the media connection is established is banned', async () => {
    const { token } = await vote('aborted')
    await service.removeParticipant('aborted', 'ada')
    await eventually(() => readVote('aborted', token)).toBe(403)
  })

  test('a token that LiveKit has renewed does not lift a revocation', async () => {
    const { token } = await vote('revoked')
    await receiver.ask(cluster, 'POST', '/v1/policy/revoke', { user: 'bob' })
    const renewed = await (await joinCall(await sign('Bob', 'revoked')))()
    expect([await readVote('revoked', token), await readVote('revoked', renewed)]).toEqual([200, 401])
    await receiver.ask(cluster, 'POST', '/v1/policy/unrevoke', { user: 'bob' })
    expect(await readVote('revoked', renewed)).toBe(200)
  })

  test('the state outlives an orderly shutdown, even if the app has left the room', async () => {
    const { room, token } = await vote('stopped')
    await room.leave()
    await livekit.shutDown()
    expect(await readVote('stopped', token)).toBe(200)
  })
})
