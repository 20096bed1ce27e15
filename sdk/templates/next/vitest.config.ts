import { defineConfig } from 'vitest/config'

export default defineConfig({
  resolve: { alias: { '@': import.meta.dirname } },
  test: { dir: `${import.meta.dirname}/test`, environment: 'jsdom', testTimeout: 60_000, hookTimeout: 60_000 },
})
