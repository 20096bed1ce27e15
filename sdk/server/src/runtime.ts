/** Reports whether concurrent requests may share promises and I/O. Workers and other edge runtimes forbid that. */
export function canShare(): boolean {
  const { process, navigator } = Object(globalThis)
  return !!process?.versions?.node && navigator?.userAgent !== 'Cloudflare-Workers'
}
