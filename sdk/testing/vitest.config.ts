import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts?(x)'],
    pool: 'vmForks', // as the README advises for jsdom
    testTimeout: 180_000,
    hookTimeout: 180_000,
    fileParallelism: false,
  },
})
