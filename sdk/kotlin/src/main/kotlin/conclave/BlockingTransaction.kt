package conclave

import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import java.util.concurrent.TimeUnit
import kotlin.time.Duration

/**
 * What the work of [BlockingStore.transact] reads and writes. Reads go to the servers, and include the work's own
 * earlier writes. Use it only inside that work. Calls from several threads run one at a time.
 */
public class BlockingTransaction internal constructor(private val draft: Draft) {
    /** What runs in a transaction. */
    public fun interface Work<T> {
        @Throws(Exception::class)
        public fun run(tx: BlockingTransaction): T
    }

    /** Returns a key's value, or `null` if the key is absent. The work runs again if the key changes. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun get(key: String): Any? = draft.get(key, JsonElement.serializer()).toJava()

    /** Returns the keys under a prefix in their order, with their values. The work runs again if they change. */
    @Throws(ConclaveException::class, InterruptedException::class)
    public fun list(prefix: String): Map<String, Any?> =
        draft.entries(prefix, JsonElement.serializer()).mapValues { it.value.toJava() }.inKeyOrder()

    /** Replaces a value. */
    @Throws(ConclaveException::class)
    public fun set(key: String, value: Any): Unit = put(key, value, ttl = null, bind = false)

    /** Replaces a value. The key is deleted after [ttl]. */
    @Throws(ConclaveException::class)
    public fun set(key: String, value: Any, ttl: Long, unit: TimeUnit): Unit =
        put(key, value, unit.durationOf(ttl), bind = false)

    /** Replaces a value, and binds the key to this client. See [BlockingStore.setBound]. */
    @Throws(ConclaveException::class)
    public fun setBound(key: String, value: Any): Unit = put(key, value, ttl = null, bind = true)

    /** Deletes a key. An absent key is not an error. */
    @Throws(ConclaveException::class)
    public fun delete(key: String): Unit = draft.delete(key)

    /** Deletes all keys under a prefix. Keys that the work sets afterwards are kept. */
    @Throws(ConclaveException::class)
    public fun deletePrefix(prefix: String): Unit = draft.deletePrefix(prefix)

    /**
     * Adds to a number without reading it, so transactions that share a counter do not conflict. An absent key counts
     * as 0. The work cannot use the key in another way afterwards.
     */
    @Throws(ConclaveException::class)
    public fun add(key: String, amount: Long): Unit = draft.add(key, amount)

    private fun put(key: String, value: Any, ttl: Duration?, bind: Boolean) =
        draft.set(key, JsonElement.serializer(), toJson(value), ttl, bind)
}

/**
 * One call of [BlockingStore.transact]. The work waits for its reads, so it runs on the caller's thread, and only its
 * request enters the queue of writes.
 */
internal class FetchingTransaction<T>(private val store: ConclaveStore, private val work: BlockingTransaction.Work<T>) {
    private val core = store.core
    private val sessionsBefore = core.sessionsLost
    private var returned: ReturnedEntries? = null

    fun run(): T {
        val begun = Clock.now()
        var conflicts = 0
        while (true) {
            store.guards.find { it.isLost }?.let { throw it.lost() }
            attempt()?.let { return it.getOrThrow() }
            conflicts++
            if (isOutOfAttempts(conflicts, Clock.now() - begun, store.writeTimeout)) throw contention(staleReads())
            val pause = pauseAfter(conflicts)
            if (pause > 0) returned = null // After the pause they would be old, and so cause the next conflict.
            Thread.sleep(pause)
        }
    }

    /** Runs the work once. Returns `null` after a conflict. */
    private fun attempt(): Result<T>? {
        val reads = FetchedEntries(store, returned)
        val draft = Draft(core, Batch(reads, 0), "default", store.fences())
        val outcome = runCatching { draft.runOnce { work.run(BlockingTransaction(draft)) } }
        val failure = outcome.exceptionOrNull()
        if (failure == null) {
            val request = draft.request()
            val isFinal = request != null && reads.isConsistent && request.objects("then").isEmpty()
            val fenceOnly = transaction(emptyList(), emptyList()).takeIf { store.guards.isNotEmpty() }
            return outcome.takeIf { if (isFinal) commit(fenceOnly, emptyList()) else commit(request, reads.keys) }
        }
        if (reads.isConsistent) return outcome
        if (reads.hasFailed || failure is InterruptedException || Thread.currentThread().isInterrupted) return outcome
        // The reads have different revisions, so the work may have failed on a state that has never existed.
        val conditions = draft.reads().ifEmpty { return outcome }
        return try {
            outcome.takeIf { commit(transaction(conditions, emptyList()), reads.keys) }
        } catch (_: ConclaveException) {
            outcome
        }
    }

    /** Sends a transaction, and reports whether its conditions have held. If not, it returns these keys. */
    private fun commit(request: JsonObject?, keys: List<String>): Boolean {
        returned = null
        val gets = fields("else" to keys.map { Place("default", it).request("get") }.ifEmpty { null })
        val write = Write(store.writeTimeout, store.guards, mayShare = true, hasFetchedReads = true) {
            if (core.sessionsLost != sessionsBefore) throw sessionEnded()
            request?.let { JsonObject(it + gets) }
        }
        try {
            blocking { core.perform(write) }
        } catch (e: ConclaveException) {
            // The values are too large for one response, so the next run reads them singly.
            if (keys.isNotEmpty() && e.details.string("limit") == "result_bytes") return commit(request, emptyList())
            throw e
        }
        val response = write.response.takeIf { request != null } ?: return true
        if (response.flag("applied")) return true
        // The response to a repeat lacks the entries that have changed again.
        val current = keys.zip(response.objects("results")).filter { (_, result) -> "entry" in result }
        val entries = current.associate { (key, result) -> key to result.obj("entry")?.toEntry() }
        returned = response.long("rev")?.let { ReturnedEntries(entries, it) }
        return false
    }
}
