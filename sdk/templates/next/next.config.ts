import type { NextConfig } from 'next'

// With `npm run dev -- --lan`, phones load the page from the same address as the nodes.
const nodes = process.env.CONCLAVE_SERVER?.split(',') ?? []

export default { allowedDevOrigins: nodes.flatMap(node => URL.parse(node)?.hostname ?? []) } satisfies NextConfig
