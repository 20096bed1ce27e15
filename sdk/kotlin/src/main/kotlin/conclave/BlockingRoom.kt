package conclave

import conclave.realtimekit.toPlain
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Deferred
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import java.io.Closeable
import java.util.concurrent.Callable
import java.util.concurrent.TimeUnit
import kotlin.time.Duration
import kotlin.time.Duration.Companion.nanoseconds

/**
 * A room for plain Java. It is a peer, like [ConclaveRoom], but its calls block, and it keeps no local copy. Any thread
 * may use it.
 */
public class BlockingRoom private constructor(private val room: ConclaveRoom) :
    BlockingStore(room, BlockingLocks(room)),
    Closeable {
    /** Whether the room has ended for good, after [close] or for the reason in [closeCause]. */
    public val isClosed: Boolean get() = room.status.value is Status.Closed

    /** Why the servers have ended the room for this client, such as a revoked token. Otherwise it is `null`. */
    public val closeCause: ConclaveException? get() = (room.status.value as? Status.Closed)?.error

    /**
     * Refuses new locks, ends the waits for locks, and interrupts the work of `withLock`. That work keeps its lock
     * until it ends, for up to 15 seconds. Then this leaves the room, once earlier writes have completed.
     *
     * It does not wait for handles from `acquire`, which lose their locks. If work under a lock calls it, it returns
     * without waiting for that work, and the client leaves when the work has ended.
     */
    override fun close(): Unit = locks.close()

    public companion object {
        /**
         * Joins a room. The client then reconnects by itself until [close]. If its machine dies, its locks are free
         * after a heartbeat timeout of 6 seconds and the room's grace period.
         *
         * @param lasting makes the room persistent, as a backend's rooms should be. It needs the `open` permission.
         *   The client then also carries on in the room's next session, for example after a restore.
         * @param token is called whenever the servers need a fresh token. Pass `null` if they check none.
         */
        @JvmStatic
        @Throws(ConclaveException::class, InterruptedException::class)
        public fun join(servers: List<String>, room: String, lasting: Boolean, token: Callable<String>?): BlockingRoom =
            join(servers, room, lasting, token, 6, TimeUnit.SECONDS)

        /** Like the other `join`, with another [RoomOptions.heartbeatTimeout]. */
        @JvmStatic
        @Throws(ConclaveException::class, InterruptedException::class)
        public fun join(
            servers: List<String>,
            room: String,
            lasting: Boolean,
            token: Callable<String>?,
            heartbeatTimeout: Long,
            unit: TimeUnit,
        ): BlockingRoom = blocking {
            val joined = joinRoom(room) {
                servers(servers)
                this.lasting = lasting
                this.heartbeatTimeout = unit.durationOf(heartbeatTimeout)
                isBlocking = true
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
public sealed class BlockingStore(private val store: ConclaveStore, internal val locks: BlockingLocks) {
    /** Reads a value from the servers (linearizable). Returns `null` if the key is absent. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun get(key: String): Any? = blocking { store.fetch(key) }?.value.toPlain(String::toLongOrNull)

    /**
     * Reads the keys that begin with [prefix] from the servers, in their order, with their values. A long list is read
     * in pages, so it may span revisions.
     */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun list(prefix: String): Map<String, Any?> {
        val values = LinkedHashMap<String, Any?>()
        val sessionsBefore = store.core.sessionsLost
        val first = fields("do" to "list", "prefix" to prefix.ifEmpty { null }, "limit" to 1000)
        var after: String? = null
        do {
            val body = JsonObject(first + fields("after" to after))
            val read = Write(store.writeTimeout, isConcurrent = true) { body }
            blocking { store.core.perform(read) }
            if (store.core.sessionsLost != sessionsBefore) throw sessionEnded()
            for (entry in read.response?.objects("entries").orEmpty()) {
                values[entry.string("key").orEmpty()] = entry["value"].toPlain(String::toLongOrNull)
            }
            after = read.response?.string("next")
        } while (after != null)
        return values
    }

    /** Replaces a value. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun set(key: String, value: Any) {
        write("put", key, "value" to value)
    }

    /** Replaces a value. The key is deleted after [ttl]. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun set(key: String, value: Any, ttl: Long, unit: TimeUnit) {
        write("put", key, "value" to value, "ttl_ms" to unit.toMillis(ttl))
    }

    /** Deletes a key. An absent key is not an error. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun delete(key: String) {
        write("delete", key)
    }

    /** Replaces a value only if it equals [expected], and reports whether it did. `null` matches an absent key. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun compareAndSet(key: String, expected: Any?, value: Any): Boolean = swap(key, expected, value, null)

    /** Like the other `compareAndSet`. If it writes, the key is deleted after [ttl]. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun compareAndSet(key: String, expected: Any?, value: Any, ttl: Long, unit: TimeUnit): Boolean =
        swap(key, expected, value, unit.toMillis(ttl))

    private fun swap(key: String, expected: Any?, value: Any, ttlMillis: Long?): Boolean {
        fun setIf(condition: JsonObject): Boolean {
            try {
                write("put", key, "value" to value, "if" to condition, "ttl_ms" to ttlMillis)
            } catch (e: ConclaveException) {
                if (e.code == "conflict" && e.retry == Retry.NEVER) return false
                throw e
            }
            return true
        }
        if (expected == null && setIf(fields("absent" to true))) return true
        return setIf(fields("value" to (expected ?: JsonNull)))
    }

    /**
     * Adds to a number, and returns the sum. An absent key counts as 0. If the sum is no `long`, or the caller may not
     * read it, this throws `unknown_result` although the write was applied.
     */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun add(key: String, amount: Long): Long = sum(key, amount, null)

    /** Like the other `add`. The key is deleted after [ttl], which each call restarts. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun add(key: String, amount: Long, ttl: Long, unit: TimeUnit): Long = sum(key, amount, unit.toMillis(ttl))

    private fun sum(key: String, amount: Long, ttlMillis: Long?): Long =
        write("add", key, "by" to amount, "ttl_ms" to ttlMillis)?.long("value")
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
     * [work] has returned or thrown. It also does so if [work] throws after [BlockingRoom.close] has interrupted it.
     * These interrupts do not outlast the call, but one that was already set does. Locks are not reentrant. If [work]
     * returns a `Future` that is not done, this throws `bad_request`.
     *
     * @param wait how long to wait before this throws `lock_timeout`. With 0, a lock that is held throws `locked`, and
     *   no response from the servers throws `unavailable`. `Long.MAX_VALUE` waits without a limit.
     */
    @Throws(Exception::class)
    public fun <T> withLock(key: String, wait: Long, unit: TimeUnit, work: BlockingLock.Work<T>): T {
        val worker = Worker.current()
        val holding = hold(key, unit.durationOf(wait), worker)
        val lock = BlockingLock(fenced(holding), locks, holding.guard)
        val outcome = worker.run(holding) {
            if (lock.isLost) throw holding.guard.lost()
            if (holding.isStopped) throw roomLeft()
            checkFinished(key, work.run(lock))
        }
        val failure = outcome.exceptionOrNull()
        try {
            holding.release()
            if (failure != null && holding.hasInterrupted) throw LockLost(key, "the room was closed")
        } catch (lost: LockLost) {
            failure?.let(lost::addSuppressed)
            // Somebody else has interrupted the work, and the exception that says so is replaced.
            if (failure is InterruptedException && !holding.hasInterrupted) worker.thread.interrupt()
            throw lost
        }
        return outcome.getOrThrow()
    }

    /**
     * Waits for the key's lock as [withLock] does, and returns a handle that holds it until it is released. Prefer
     * [withLock], which also stops the work if the lock is lost.
     */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun acquire(key: String, wait: Long, unit: TimeUnit): AcquiredLock {
        val holding = hold(key, unit.durationOf(wait), worker = null)
        return AcquiredLock(fenced(holding), locks, holding)
    }

    private fun hold(key: String, wait: Duration, worker: Worker?): Holding {
        val place = Place("default", key)
        if (Worker.current().holds(store.core, place) || store.guards.any { it.place == place && !it.isLost }) {
            throw badRequest("the lock \"$key\" was requested inside its own work, and locks are not reentrant")
        }
        return locks.acquire(place, wait, worker)
    }

    private fun fenced(holding: Holding) =
        ConclaveStore(store.core, "default", store.writeTimeout, store.guards + holding.guard)
}

/** A lock that is held. Its writes, to any key, are applied only while it is, and otherwise throw [LockLost]. */
public open class BlockingLock internal constructor(
    store: ConclaveStore,
    locks: BlockingLocks,
    private val guard: Guard,
) : BlockingStore(store, locks) {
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
}

/** A lock from [BlockingStore.acquire]. It belongs to no thread, so its loss interrupts none. */
public class AcquiredLock internal constructor(
    store: ConclaveStore,
    locks: BlockingLocks,
    private val holding: Holding,
) : BlockingLock(store, locks, holding.guard),
    AutoCloseable {
    /** Runs [action] on a background thread if the lock is lost before its release, or has been lost already. */
    public fun onLost(action: Runnable): Unit =
        holding.onLoss { CoroutineScope(unlimitedThreads).launch { action.run() } }

    /**
     * Releases the lock, and throws [LockLost] if it was lost before. Any thread may call this, and further calls do
     * nothing. Release a lost lock too, because the other threads of this room wait for that.
     */
    @Throws(LockLost::class)
    public fun release(): Unit = holding.release()

    /** The same as [release], for try-with-resources. */
    @Throws(LockLost::class)
    override fun close(): Unit = release()
}

/** `toNanos` saturates at 292 years, which only a caller without a limit asks for. */
private fun TimeUnit.durationOf(amount: Long): Duration =
    toNanos(amount).let { if (it == Long.MAX_VALUE) Duration.INFINITE else it.nanoseconds }

/** The coroutine runs on another thread, so that it can clean up while an interrupted caller carries on. */
internal fun <T> blocking(call: suspend () -> T): T {
    if (Thread.interrupted()) throw InterruptedException()
    return runBlocking(unlimitedThreads) { call() }
}

/** Waits for the result. An interrupt does not end the wait, but remains set. */
internal fun <T> Deferred<T>.awaitUninterruptibly(): T {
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
