// A page with the TypeScript adapter for RealtimeKit. It tells RealtimeKitTest what it has seen of that test's write.
import { configure, withStores } from '../../../built/packages/compat/realtimekit.js'

const [servers, meetingId] = process.argv.slice(2)
configure({ servers, WebSocket: globalThis.WebSocket ?? (await import('ws')).default })
const { stores } = withStores({ meta: { meetingId }, self: { id: 'page', name: 'Page', on() {} } })

// `create` gives up after 3 s, which a busy machine can exceed.
let store
while (!store) store = await stores.create('polls & más\t😀').catch(error => console.error(error.message))
store.subscribe('people', ({ people }) => store.set('seen', JSON.stringify(people)))
await store.set('people', ['page'])
