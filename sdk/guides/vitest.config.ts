import { join } from 'node:path'
import { defineConfig } from 'vitest/config'

const templates = join(import.meta.dirname, '../templates')

export default defineConfig({
  // The tests also render the starters, whose imports assume a generated app.
  resolve: { alias: { '@': join(templates, 'next'), './room': join(templates, 'react/src/room.ts') } },
  test: {
    include: ['test/**/*.test.ts?(x)'],
    testTimeout: 180_000,
    hookTimeout: 180_000,
    fileParallelism: false,
    maxConcurrency: 12,
  },
})
