import WebSocket from 'ws'

/** Returns a socket class that holds back all frames until one contains `text`, and then delivers them at once. */
export function burstUntil(text: string) {
  return class extends WebSocket {
    private held?: unknown[][] = []

    override emit(event: string, ...args: unknown[]): boolean {
      const { held } = this
      if (event !== 'message' || !held) return super.emit(event, ...args)
      held.push(args)
      if (!String(args[0]).includes(text)) return true
      this.held = undefined
      for (const frame of held) super.emit(event, ...frame)
      return true
    }
  }
}
