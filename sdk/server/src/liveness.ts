/** After this many milliseconds without a response a node gets a probe, and after as many again the next one does. */
const patience = 400

/** Tells a node that has fallen silent from a slow request or a slow link. */
export class Liveness {
  /** When each node has last responded. */
  private readonly heard: number[] = []

  constructor(
    private readonly servers: string[],
    private readonly fetch: (url: string, init: RequestInit) => Promise<Response>,
  ) {}

  heardFrom(node: number): void {
    this.heard[node] = performance.now()
  }

  /** Calls `leave` if a node ignores a probe that the next one responds to. Returns a function that ends the watch. */
  watch(node: number, leave: () => void): () => void {
    if (this.servers.length < 2) return () => undefined
    const stop = new AbortController()
    const silence = () => performance.now() - (this.heard[node] ?? -Infinity)
    const probeNext = async () => {
      const responds = await this.probe((node + 1) % this.servers.length, stop.signal)
      if (responds && !stop.signal.aborted && silence() >= patience) leave()
    }
    const probeOwn = () => {
      // Responses to other requests show that the node lives, so a busy one gets no probes.
      const early = patience - silence()
      timer = early > 0 ? setTimeout(probeOwn, early) : setTimeout(probeNext, patience)
      if (early <= 0) void this.probe(node, stop.signal).then(end)
    }
    const end = () => {
      clearTimeout(timer)
      stop.abort()
    }
    let timer = setTimeout(probeOwn, patience)
    return end
  }

  private async probe(node: number, signal: AbortSignal): Promise<boolean> {
    const { fetch } = this // Workers reject a call of fetch as a method
    try {
      const init: RequestInit = { method: 'GET', headers: new Headers(), cache: 'no-store', redirect: 'manual', signal }
      const response = await fetch(`${this.servers[node]}/livez`, init)
      await response.text()
      this.heardFrom(node)
      return response.ok
    } catch {
      return false
    }
  }
}
