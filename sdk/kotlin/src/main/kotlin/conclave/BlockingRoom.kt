package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Deferred
import kotlinx.coroutines.flow.filter
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import java.io.Closeable
import java.util.concurrent.Callable
import java.util.concurrent.TimeUnit
import java.util.logging.Level
import java.util.logging.Logger
import kotlin.time.Duration
import kotlin.time.Duration.Companion.nanoseconds

/**
 * A room for plain Java. It is a peer, like [ConclaveRoom], but its calls block, and it keeps no local copy except
 * for its watches. Any thread may use it.
 */
public class BlockingRoom private constructor(
    private val room: ConclaveRoom,
    private val observe: suspend (Watch) -> ConclaveRoom,
) : BlockingStore(room, BlockingLocks(room)),
    Closeable {
    /** Like `Runnable`, but it may throw, as the calls of a room do. */
    public fun interface Action {
        @Throws(Exception::class)
        public fun run()
    }

    /** Whether the room has ended for good, after [close] or for the reason in [closeCause]. */
    public val isClosed: Boolean get() = room.status.value is Status.Closed

    /** Why the servers have ended the room for this client, such as a revoked token. Otherwise it is `null`. */
    public val closeCause: ConclaveException? get() = (room.status.value as? Status.Closed)?.error

    /**
     * Follows the keys that begin with [prefix], until the watch or this room is closed. It returns when the current
     * entries have arrived.
     *
     * The listener runs on a background thread. It gets a snapshot first, and then each write or transaction as one
     * update, in order, also across reconnects. It gets another snapshot if the servers no longer have the missed
     * changes, if the session ends, or if it falls about 16 MB of changes behind. What it throws is logged, and so is
     * each outage. Like all callbacks, it has the context class loader of the thread that has passed it.
     */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun watch(prefix: String, listener: BlockingWatch.Listener): BlockingWatch {
        if (isClosed) throw room.core.endError()
        val pattern = checkPrefix(prefix) + "*"
        val keys = Watch(keys = listOf(pattern), topics = emptyList(), peerCount = true, ownLocks = true)
        val loader = CallerClassLoader()
        val withLoader = BlockingWatch.Listener { update -> loader.lendTo { listener.onUpdate(update) } }
        var watch: BlockingWatch? = null
        try {
            return blocking { BlockingWatch(observe(keys), withLoader).also { watch = it }.apply { start(room.core) } }
        } catch (e: InterruptedException) {
            watch?.close()
            throw e
        }
    }

    /**
     * Runs [action] on a background thread whenever this client has joined again as a new peer, after an outage that
     * was longer than the grace period, or in a new session. Its bound keys are gone then, so set them again here.
     * What it throws is logged.
     */
    public fun onRejoin(action: Action) {
        val threads = CoroutineScope(unlimitedThreads)
        val loader = CallerClassLoader()
        threads.launch(start = CoroutineStart.UNDISPATCHED) {
            room.statusChanges.filter { it is Status.Connected && it.newPeer }.collect {
                threads.launch { logFailure("the action after a rejoin") { loader.lendTo(action::run) } }
            }
        }
    }

    /**
     * Refuses new locks, ends the waits for locks, and interrupts the work of `withLock`. That work keeps its lock
     * until it ends, for up to 15 seconds. Then this leaves the room, once earlier writes have completed, and
     * closes its watches.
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
         * @param token is called whenever the servers need a fresh token. Pass `null` if they check none. If it throws a
         *   [ConclaveException] with the code `forbidden`, the room or the watch that needs the token ends.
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
        ): BlockingRoom {
            val urls = servers.toList()
            val loader = CallerClassLoader()
            suspend fun connect(configure: RoomOptions.() -> Unit) = joinRoom(room) {
                servers(urls)
                if (token != null) token { loader.lendTo(token::call) }
                configure()
            }
            val joined = blocking {
                connect {
                    this.lasting = lasting
                    this.heartbeatTimeout = unit.durationOf(heartbeatTimeout)
                    isBlocking = true
                }
            }
            return BlockingRoom(joined) { keys ->
                connect {
                    observe = true
                    watch = keys
                    isBlocking = true
                }
            }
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
    public fun get(key: String): Any? = entry(key).value

    /** Like [get], but with the key's revision. An absent key has the revision 0. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun entry(key: String): BlockingEntry = blocking { store.fetch(key) }.toBlocking(key)

    /**
     * Reads the keys that begin with [prefix] from the servers, in their order, with their values. A long list is read
     * in pages, so it may span revisions.
     */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun list(prefix: String): Map<String, Any?> {
        val sessionsBefore = store.core.sessionsLost
        val entries = readPages(checkPrefix(prefix)) { request ->
            store.readBlocking(request).also { if (store.core.sessionsLost != sessionsBefore) throw sessionEnded() }
        }
        return entries.associateTo(LinkedHashMap()) { it.key to it.value.toJava() }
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

    /**
     * Replaces a value, and binds the key to this client: it is deleted when the room is closed, or when a disconnected
     * client's grace period ends. See also [BlockingRoom.onRejoin]. A plain [set] removes the binding.
     */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun setBound(key: String, value: Any) {
        write("put", key, "value" to value, "bind" to true)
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
        fun setIf(condition: JsonObject) = writeIf(condition, "put", key, "value" to value, "ttl_ms" to ttlMillis)
        if (expected == null && setIf(fields("absent" to true))) return true
        return setIf(fields("value" to (expected ?: JsonNull)))
    }

    /** Replaces a value only if the key has the revision [rev], and reports whether it did. 0 matches an absent key. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun setIfRev(key: String, rev: Long, value: Any): Boolean =
        writeIf(hasRev(rev), "put", key, "value" to value)

    /** Like the other `setIfRev`. If it writes, the key is deleted after [ttl]. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun setIfRev(key: String, rev: Long, value: Any, ttl: Long, unit: TimeUnit): Boolean =
        writeIf(hasRev(rev), "put", key, "value" to value, "ttl_ms" to unit.toMillis(ttl))

    /** Deletes a key only if it has the revision [rev], and reports whether it had. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun deleteIfRev(key: String, rev: Long): Boolean = writeIf(hasRev(rev), "delete", key)

    private fun hasRev(rev: Long) = if (rev == 0L) unchanged(null) else fields("rev" to rev)

    private fun writeIf(condition: JsonObject, verb: String, key: String, vararg more: Pair<String, Any?>): Boolean {
        try {
            write(verb, key, "if" to condition, *more)
        } catch (e: ConclaveException) {
            if (e.code == "conflict" && e.retry == Retry.NEVER) return false
            throw e
        }
        return true
    }

    /**
     * Runs [work] on the calling thread, and returns its result. Its writes are applied together, and only if nothing
     * that it has read has changed. Otherwise it runs again, so it should have no other effects. If the conflicts do
     * not end, this throws `conflict`. If [work] throws, nothing is written, and this throws the same exception.
     *
     * Only the calls of the [BlockingTransaction] are part of it, not those of the room or of a lock.
     */
    @Throws(Exception::class)
    public fun <T> transact(work: BlockingTransaction.Work<T>): T = FetchingTransaction(store, work).run()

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
    public fun onLost(action: Runnable) {
        val loader = CallerClassLoader()
        holding.onLoss { CoroutineScope(unlimitedThreads).launch { loader.lendTo(action::run) } }
    }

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

/** No key contains a `*`, so a pattern such as Redis takes would silently match nothing. */
internal fun checkPrefix(prefix: String): String {
    if ('*' in prefix) throw badRequest("\"$prefix\" is a pattern: pass a prefix, without \"*\"")
    return prefix
}

/** `toNanos` saturates at 292 years, which only a caller without a limit asks for. */
internal fun TimeUnit.durationOf(amount: Long): Duration =
    toNanos(amount).let { if (it == Long.MAX_VALUE) Duration.INFINITE else it.nanoseconds }

/** The coroutine runs on another thread, so that it can clean up while an interrupted caller carries on. */
internal fun <T> blocking(call: suspend () -> T): T {
    if (Thread.interrupted()) throw InterruptedException()
    return runBlocking(unlimitedThreads) { call() }
}

/** Runs a callback of the application on a thread of the pool, where no caller could catch its exception. */
internal fun logFailure(what: String, callback: () -> Unit) {
    try {
        callback()
    } catch (e: Throwable) {
        Logger.getLogger("conclave").log(Level.WARNING, "$what has failed", e)
    }
    Thread.interrupted() // The callback may have left the flag set.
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
