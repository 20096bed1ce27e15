// This test renders the page of somebody with a bad connection to a real node.
import { joinRoom } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import { cleanup, configure, fireEvent, render, screen, waitFor } from '@testing-library/react'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import { Table } from '@/components/table'
import { RoomProvider } from '@/lib/hooks'
import { type Poker, reveal, startRound } from '@/lib/poker'

const conclave = await startConclave({ root: `${import.meta.dirname}/..`, policy: 'policy.yaml' })
const { servers, tokenFor } = conclave
afterAll(conclave.stop)
afterEach(cleanup)
configure({ asyncUtilTimeout: 30_000 })
const warnsBeforeClosing = () => !window.dispatchEvent(new Event('beforeunload', { cancelable: true }))

test('a vote that is cast offline does not count for the next story, and the page says so', async () => {
  const ada = await joinRoom<Poker>('table', { servers, token: tokenFor('ada', 'host') })
  await startRound(ada, undefined, 'Login', 300)
  const link = await conclave.link({ delay: 150 })
  render(<RoomProvider room="table" servers={link.servers} token={tokenFor('bob', 'guest')}><Table /></RoomProvider>)
  fireEvent.click(await screen.findByLabelText('Take seat 1'))
  await screen.findByText('Your cards')

  link.cut()
  await reveal(ada, 1)
  await startRound(ada, ada.get('round'), 'Search', 300)
  fireEvent.click(screen.getByText('21'))
  await screen.findByText('Saving…')
  await waitFor(() => expect(warnsBeforeClosing()).toBe(true))

  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {}) // the page logs the error behind its notice
  link.restore()
  await screen.findByText(/Not saved: that round is over/)
  expect(warn).toHaveBeenCalledOnce()
  expect(await ada.read('vote/bob')).toBeUndefined()
  await waitFor(() => expect(warnsBeforeClosing()).toBe(false))

  await ada.end()
  await screen.findByText(/has ended this table/)
})
