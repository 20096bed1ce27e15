// A page with the TypeScript adapter for RealtimeKit. It tells RealtimeKitTests what it has seen of their writes.
import { configure, withStores } from '../../built/packages/compat/realtimekit.js'

const WebSocket = globalThis.WebSocket ?? (await import('ws')).default
configure({ servers: process.env.CONCLAVE_SERVER, WebSocket })
const meeting = withStores({ meta: { meetingId: 'meeting' }, self: { id: 'page', name: 'Page', on() {} } })

// `create` gives up after 3 s, which a busy machine can exceed.
let store
while (!store) store = await meeting.stores.create('polls & más\t😀').catch(error => console.error(error.message))
store.subscribe('question', () => store.set('seen', JSON.stringify(store.getAll())))
await store.set('people', ['page'])
