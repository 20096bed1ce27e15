package conclave

import conclave.realtimekit.toPlain
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Deferred
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import java.io.Closeable
import java.util.concurrent.Callable
import java.util.concurrent.TimeUnit
import kotlin.time.Duration.Companion.nanoseconds

/** A room for plain Java. It is a peer, like [ConclaveRoom], but its calls block. Any thread may use it. */
public class BlockingRoom private constructor(private val room: ConclaveRoom) :
    BlockingStore(room),
    Closeable {
    /** Leaves the room once earlier writes have completed. Work that still runs under a lock loses it. */
    override fun close(): Unit = CoroutineScope(Dispatchers.IO).async { room.leave() }.awaitUninterruptibly()

    public companion object {
        /**
         * Joins a room. The client then reconnects by itself until [close].
         *
         * @param lasting makes the room persistent, as a backend's rooms should be. It needs the `open` permission.
         * @param token is called whenever the servers need a fresh token. Pass `null` if they check none.
         */
        @JvmStatic
        @Throws(ConclaveException::class, InterruptedException::class)
        public fun join(servers: List<String>, room: String, lasting: Boolean, token: Callable<String>?): BlockingRoom =
            blocking {
                val joined = joinRoom(room) {
                    servers(servers)
                    this.lasting = lasting
                    if (token != null) token { token.call() }
                }
                BlockingRoom(joined)
            }
    }
}

/**
 * The calls of a [BlockingRoom] and of a [BlockingLock], on the room's store `default`.
 *
 * A value is a `String`, a `Boolean`, a `Number`, or a `List` or `Map` of values. A number is read as the first of
 * `Long`, `Double` and `BigDecimal` that holds it exactly. A write that throws `InterruptedException` may still be
 * applied.
 */
public sealed class BlockingStore(private val store: ConclaveStore) {
    /** Reads a value from the servers (linearizable). Returns `null` if the key is absent. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun get(key: String): Any? = blocking { store.fetch(key) }?.value.toPlain(String::toLongOrNull)

    /** Replaces a value. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun set(key: String, value: Any) {
        write("put", key, "value" to value)
    }

    /** Replaces a value only if it equals [expected], and reports whether it did. `null` matches an absent key. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun compareAndSet(key: String, expected: Any?, value: Any): Boolean {
        if (expected == null && setIf(key, value, fields("absent" to true))) return true
        return setIf(key, value, fields("value" to (expected ?: JsonNull)))
    }

    private fun setIf(key: String, value: Any, condition: JsonObject): Boolean {
        try {
            write("put", key, "value" to value, "if" to condition)
        } catch (e: ConclaveException) {
            if (e.code == "conflict" && e.retry == Retry.NEVER) return false
            throw e
        }
        return true
    }

    /**
     * Adds to a number, and returns the sum. An absent key counts as 0. If the sum is no `long`, or the caller may not
     * read it, this throws `unknown_result` although the write was applied.
     */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun add(key: String, amount: Long): Long = write("add", key, "by" to amount)?.long("value")
        ?: throw ConclaveException("unknown_result", "the write of \"$key\" was applied, but has returned no long")

    private fun write(verb: String, key: String, vararg more: Pair<String, Any?>): JsonObject? {
        val write = store.write(verb, key, *more)
        blocking { store.core.perform(write) }
        return write.response?.let { it.objects("results").firstOrNull() ?: it }
    }

    /**
     * Waits for the key's lock, runs [work] on the calling thread, releases the lock, and returns the result of [work].
     *
     * If the lock is lost, the thread is interrupted, and once [work] has ended, this throws [LockLost] instead of what
     * [work] has returned or thrown. That interrupt does not outlast the call. Locks are not reentrant.
     *
     * @param wait how long to wait before this throws `lock_timeout`. With 0, a lock that is held throws `locked`.
     */
    @Throws(Exception::class)
    public fun <T> withLock(key: String, wait: Long, unit: TimeUnit, work: BlockingLock.Work<T>): T {
        val core = store.core
        val place = Place("default", key)
        if (locksOfThread.get().orEmpty().any { it.guard.isOf(core, place) }) {
            throw badRequest("the lock \"$key\" was requested inside its own work, and locks are not reentrant")
        }
        val granted = CompletableDeferred<Guard>()
        val workEnded = Job()
        val holding = CoroutineScope(Dispatchers.IO).async {
            core.locks.use(place, unit.toNanos(wait).nanoseconds, store.writeTimeout, lends = false) { guard ->
                granted.complete(guard)
                // Even after a loss, the next thread of this room must wait for the end of the work.
                withContext(NonCancellable) { workEnded.join() }
            }
        }
        holding.invokeOnCompletion { error -> error?.let(granted::completeExceptionally) }
        val outcome = try {
            val guard = blocking { granted.await() }
            val handle = ConclaveStore(core, "default", store.writeTimeout, store.guards + guard)
            BlockingLock(handle, guard).runInterruptibly(work)
        } catch (e: InterruptedException) { // the wait for the lock was interrupted
            holding.cancel()
            throw e
        } finally {
            workEnded.complete()
        }
        try {
            holding.awaitUninterruptibly()
        } catch (lost: LockLost) {
            outcome.exceptionOrNull()?.let(lost::addSuppressed)
            throw lost
        }
        return outcome.getOrThrow()
    }
}

/** The locks under which the present thread works, outermost first. */
private val locksOfThread = ThreadLocal<List<BlockingLock>>()

/** A lock that is held. Its writes, to any key, are applied only while it is, and otherwise throw [LockLost]. */
public class BlockingLock internal constructor(store: ConclaveStore, internal val guard: Guard) : BlockingStore(store) {
    /** What runs under a lock. */
    public fun interface Work<T> {
        @Throws(Exception::class)
        public fun run(lock: BlockingLock): T
    }

    /** The fencing token. It grows with each grant, so another system can reject the writes of an earlier holder. */
    public val fence: Long get() = guard.fence

    /** Whether the lock was lost or released. Without a connection, this turns true before anybody else can get it. */
    public val isLost: Boolean
        get() {
            guard.checkLease()
            return guard.isLost
        }

    /** Guards the two fields below, so that no interrupt arrives after the work. */
    private val monitor = Any()
    private var worker: Thread? = null
    private var hasInterrupted = false

    internal fun <T> runInterruptibly(work: Work<T>): Result<T> {
        val thread = Thread.currentThread()
        val outer = locksOfThread.get().orEmpty()
        locksOfThread.set(outer + this)
        worker = thread
        guard.onLoss {
            synchronized(monitor) {
                hasInterrupted = worker != null
                worker?.interrupt()
            }
        }
        try {
            return runCatching { if (isLost) throw guard.lost() else work.run(this) }
        } finally {
            synchronized(monitor) {
                worker = null
                if (hasInterrupted) Thread.interrupted()
            }
            if (outer.isEmpty()) locksOfThread.remove() else locksOfThread.set(outer)
            if (outer.any { it.isLost }) thread.interrupt() // This work may have consumed an outer lock's interrupt.
        }
    }
}

/** The coroutine runs on another thread, so that it can clean up while an interrupted caller carries on. */
private fun <T> blocking(call: suspend () -> T): T {
    if (Thread.interrupted()) throw InterruptedException()
    return runBlocking(Dispatchers.IO) { call() }
}

/** Waits for the result. An interrupt does not end the wait, but remains set. */
private fun <T> Deferred<T>.awaitUninterruptibly(): T {
    var wasInterrupted = false
    try {
        while (true) {
            try {
                return blocking { await() }
            } catch (_: InterruptedException) {
                wasInterrupted = true
            }
        }
    } finally {
        if (wasInterrupted) Thread.currentThread().interrupt()
    }
}
