/// <reference types="vite/client" />
import { createRoot } from 'react-dom/client'
import { App } from './App'
import { joining } from './explain'
import { firstLogin, getToken } from './login'
import { RoomProvider } from './room'

function showError(error: unknown) {
  console.error(error)
  root.render(<p role="alert">{error instanceof Error ? error.message : String(error)}</p>)
  import.meta.hot?.on('vite:beforeUpdate', () => location.reload()) // try again when a file is saved
}

const root = createRoot(document.getElementById('root')!, { onUncaughtError: showError })

firstLogin(text => root.render(<p role="status">{text}</p>)).then(({ user, room, servers }) => {
  root.render(
    <RoomProvider room={room} servers={servers} token={getToken} tokenUser={user} fallback={joining}>
      <App />
    </RoomProvider>,
  )
}, showError)
