import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { createBackend } from '@conclave/server'

const { CONCLAVE_SERVER = 'http://127.0.0.1:7400', CONCLAVE_TOKEN, WEBHOOK_SECRET, PORT = 3000 } = process.env
const conclave = createBackend({ servers: CONCLAVE_SERVER, token: CONCLAVE_TOKEN })

createServer(async (request, response) => {
  try {
    const delivery = { body: await buffer(request), headers: request.headers }
    const { type, test, data } = await conclave.receiveWebhook(delivery, { secret: WEBHOOK_SECRET! })
    if (type === 'session.ended' && !test) await writeFile(`${data.session}.json`, JSON.stringify(data))
  } catch (error) {
    console.error(`${error}`)
    response.statusCode = 500 // the servers try again
  }
  response.end()
}).listen(Number(PORT), '127.0.0.1')
