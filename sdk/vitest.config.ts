import { defineConfig } from 'vitest/config'

// The tests of all workspaces. They mostly wait for their nodes, so two files run at once.
export default defineConfig({ test: { projects: ['*/vitest.config.ts'], maxWorkers: 2 } })
