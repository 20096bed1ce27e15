import react from '@vitejs/plugin-react'
import { defineConfig, loadEnv } from 'vite'
import { conclave } from './server/dev.ts'

export default defineConfig(({ mode }) => {
  // Unless .env has a key, it is that of `livekit-server --dev`.
  const key = { LIVEKIT_API_KEY: 'devkey', LIVEKIT_API_SECRET: 'secret' }
  Object.assign(process.env, key, loadEnv(mode, import.meta.dirname, 'LIVEKIT_'))
  return {
    plugins: [react(), conclave('--livekit')],
    build: { chunkSizeWarningLimit: 1500 }, // in kB; LiveKit's libraries alone exceed the default
  }
})
