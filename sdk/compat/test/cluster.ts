import type { TestProject } from 'vitest/node'
import { Cluster } from '../../test/cluster.js'

declare module 'vitest' {
  export interface ProvidedContext {
    servers: string[]
  }
}

/** Starts the three nodes that all tests of this package use. */
export default async function (project: TestProject) {
  const cluster = await Cluster.startLagging()
  project.provide('servers', cluster.servers)
  return () => cluster.stop()
}
