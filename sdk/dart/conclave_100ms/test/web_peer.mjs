// A participant that uses the TypeScript adapter. It copies each value of `question` to `answer`, and leaves when its
// input ends. The test copies this file next to the built packages.
import { configure, roomOf, withSessionStore } from '@conclave/compat/100ms'

const [server, id] = process.argv.slice(2)
configure({ servers: [server] })

// As much of 100ms's reactive store as the adapter uses, for a call that has been joined.
const state = { room: { id, isConnected: true }, localPeer: 'web', peers: { web: { name: 'Web' } }, sessionStore: {} }
const actions = {}
let answered
const setState = change => {
  change(state)
  const { question } = state.sessionStore
  if (question === answered) return
  answered = question
  void actions.sessionStore.set('answer', question && { type: typeof question, question })
}
withSessionStore({ getActions: () => actions, getStore: () => ({ getState: () => state, setState, subscribe() {} }) })
await actions.sessionStore.observe('question')
process.stdin.resume().on('end', () => roomOf(actions).leave())
