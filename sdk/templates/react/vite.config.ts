import react from '@vitejs/plugin-react'
import { defineConfig } from 'vite'
import { conclave } from './server/dev.ts'

export default defineConfig({ plugins: [react(), conclave()] })
