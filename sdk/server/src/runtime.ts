/** Reports whether concurrent requests may share promises and I/O. Workers and other edge runtimes forbid that. */
export function canShare(): boolean {
  const { process, navigator } = Object(globalThis)
  return !!process?.versions?.node && navigator?.userAgent !== 'Cloudflare-Workers'
}

/** Runs a function in the asynchronous context of another call. */
export type InContext = <T>(run: () => T) => T

/** Captures what every `AsyncLocalStorage` has now. An import would keep the package from loading outside of Node. */
export function captureContext(): InContext {
  const hooks = Object(globalThis).process?.getBuiltinModule?.('node:async_hooks')
  return hooks?.AsyncLocalStorage.snapshot() ?? (run => run())
}
