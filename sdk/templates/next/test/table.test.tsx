// These tests render the table with a fixed state, and need no node. Stories in Storybook work in the same way.
import { createFixedProvider } from '@conclave/testing/react'
import { cleanup, configure, fireEvent, render, screen, waitFor } from '@testing-library/react'
import { afterEach, expect, test, vi } from 'vitest'
import { Table } from '@/components/table'
import { hooks } from '@/lib/hooks'

const FixedRoom = createFixedProvider(hooks)
const round = { number: 1, story: 'Login' }
configure({ asyncUtilTimeout: 30_000 })
afterEach(cleanup)

test('a guest sees who has voted, reads the chat, and plays a card', async () => {
  const onWrite = vi.fn()
  render(
    <FixedRoom
      state={{ open: true, round, 'voted/ada': 'Ada' }}
      self={{ user: 'bob', name: 'Bob' }}
      others={[{ user: 'ada', name: 'Ada', role: 'host' }]}
      claims={{ 'seat/1': 'ada', 'seat/2': 'bob' }}
      messages={{ chat: [{ from: 'ada', data: 'Welcome!' }] }}
      onWrite={onWrite}
    >
      <Table />
    </FixedRoom>,
  )
  await screen.findByLabelText('Ada: has voted')
  await screen.findByText('Welcome!')
  expect(screen.queryByText('Reveal the cards')).toBeNull()
  fireEvent.click(screen.getByRole('button', { name: '8' }))
  await waitFor(() => expect(onWrite).toHaveBeenCalledWith(expect.objectContaining({ key: 'vote/bob', value: '8' })))
})

test('a guest is told what she waits for when the time is up and no host is there', async () => {
  render(<FixedRoom state={{ round }}><Table /></FixedRoom>)
  await screen.findByText(/Waiting for the host to reveal the cards/)
  expect(screen.queryByRole('timer')).toBeNull()
})

test('a host reveals the cards when the time is up', async () => {
  const onWrite = vi.fn()
  render(<FixedRoom state={{ round }} self={{ user: 'ada', role: 'host' }} onWrite={onWrite}><Table /></FixedRoom>)
  await waitFor(() => expect(JSON.stringify(onWrite.mock.calls)).toContain('result/1'))
})
