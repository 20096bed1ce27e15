// @vitest-environment jsdom
import { join } from 'node:path'
import { configure } from '@testing-library/react'
import { binary } from '../../test/cluster.js'
import { compileReadme } from '../../test/readme.js'

// The samples are tests themselves.
process.env.CONCLAVE = binary()
configure({ asyncUtilTimeout: 60_000 })
await import(/* @vite-ignore */ await compileReadme(join(import.meta.dirname, '..')))
