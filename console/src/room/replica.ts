import { path, stale, useRead } from '../api.js'
import type { Holder, Locks } from '../shapes.js'

/** Returns the name of the replica that serves a room under this grant, if it is one of `ServeRooms`. */
export function replicaOf(holder?: Holder): string | undefined {
  const { replica } = Object(holder?.data)
  return holder?.passive && typeof replica === 'string' ? replica : undefined
}

/** Returns the names of the replicas that serve a room. */
export function useReplicas(room: string): string[] {
  const locks = useRead<Locks>(stale(path`/v1/rooms/${room}/locks`, { limit: 1000 }), 2000).data?.locks ?? []
  return [...new Set(locks.flatMap(lock => lock.holders).flatMap(holder => replicaOf(holder) ?? []))]
}
