import type { Attempt, Outgoing, Reply, Send } from './attempt.js'

/** A batch on its way. */
interface Batch {
  attempt: Attempt
  parts: Part[]
  /** How many of the parts have not been aborted. */
  wanted: number
}

/** The attempt of a request that has joined a batch. It ends by itself, and may still be sent alone. */
export class Part implements Attempt {
  readonly response: Promise<Reply>
  /** Without a reply, it sends the request alone. Only its first call, or that of `fail`, has an effect. */
  private settle!: (reply?: Reply) => void
  fail!: (error: unknown) => void
  /** The batch that has carried the request, unless it is known not to have run there. */
  private batch?: Batch
  private alone?: Attempt
  private isAborted = false

  constructor(
    readonly request: Outgoing,
    readonly json: string,
    sendAlone: Send,
  ) {
    const outcome = new Promise<Reply | undefined>((resolve, reject) => {
      this.settle = resolve
      this.fail = reject
    })
    // This runs in the async context of the caller, which a framework's `fetch` may depend on.
    this.response = outcome.then(reply => {
      if (reply) return reply
      if (!this.isWanted()) throw aborted()
      this.alone = sendAlone(request)
      return this.alone.response
    })
  }

  static sentIn(attempt: Attempt, parts: Part[]): void {
    const batch = { attempt, parts, wanted: parts.length }
    for (const part of parts) part.batch = batch
  }

  get resolvedAt(): number | undefined {
    return (this.alone ?? this.batch?.attempt)?.resolvedAt
  }

  /** Reports whether to send the request. If it was withdrawn, the attempt fails. */
  isWanted(): boolean {
    if (this.request.withdraw?.aborted) this.abort()
    return !this.isAborted
  }

  answer(reply: Reply): void {
    this.settle(reply)
  }

  goAlone(): void {
    this.batch = undefined
    this.settle()
  }

  abort(): void {
    if (this.isAborted) return
    this.isAborted = true
    this.fail(aborted())
    this.alone?.abort()
    const { batch } = this
    if (!batch) return
    // A batch that still waits for its connection must not carry this request later.
    const isUnsent = batch.attempt.isUnsent(undefined)
    if (--batch.wanted === 0 || isUnsent) batch.attempt.abort()
    if (isUnsent) for (const part of batch.parts) part.goAlone()
  }

  isUnsent(error: unknown): boolean {
    return (this.alone ?? this.batch?.attempt)?.isUnsent(error) ?? true
  }
}

const aborted = () => new Error('the request was aborted')
