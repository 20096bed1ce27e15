package conclave

import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.int
import kotlinx.serialization.json.jsonPrimitive

/**
 * How often each value occurs among the keys under a prefix.
 *
 * @property counts the number of keys with each value. Strings appear as they are, and other scalars as their JSON.
 * @property other the number of keys with an object, an array, a value over 256 bytes, or none of the 64 most frequent.
 * @property total the number of keys under the prefix.
 * @property rev the revision at which the counts are exact.
 */
public data class Tally(val counts: Map<String, Int>, val other: Int, val total: Int, val rev: Long)

/**
 * How many keys under a prefix each item has.
 *
 * @property counts the number of keys for each of the most frequent items, about 1,000 if they are short.
 * @property other the number of keys with a rarer item, or with none.
 * @property total the number of keys under the prefix.
 * @property users the number of different people who have written the keys.
 * @property rev the revision at which the counts are exact.
 */
public data class ItemTally(val counts: Map<String, Int>, val other: Int, val total: Int, val users: Int, val rev: Long)

/** The tallies that have a collector. Each ends with its socket, so it is requested again after every `hello`. */
internal class Tallies(private val core: Core) {
    private class Subscription(val body: JsonObject) {
        val results = Channel<ItemTally?>(Channel.CONFLATED)

        /** The id of the request on the present socket. */
        var id: Long? = null
    }

    private val open = mutableSetOf<Subscription>()

    fun byValue(store: String, prefix: String): Flow<Tally?> =
        follow(store, prefix, null).map { it?.run { Tally(counts, other, total, rev) } }

    /** Any thread may collect the result. Everything else in this class runs on the room's dispatcher. */
    fun follow(store: String, prefix: String, by: String?): Flow<ItemTally?> = flow {
        val tally = Subscription(fields("do" to "tally", "store" to store, "prefix" to prefix, "by" to by))
        val begun = core.scope.launch {
            open += tally
            start(tally)
        }
        begun.invokeOnCompletion { if (it != null) tally.results.close() }
        try {
            for (result in tally.results) {
                leaveRoomThread()
                emit(result)
            }
        } finally {
            core.scope.launch { stop(tally) }
        }
    }

    fun connected(isNewSession: Boolean) {
        for (tally in open) {
            tally.id = null
            if (isNewSession) tally.results.trySend(null)
            start(tally)
        }
    }

    private fun start(tally: Subscription) {
        core.scope.launch {
            if (tally !in open || tally.id != null || core.status.value !is Status.Connected) return@launch
            var id: Long? = null
            try {
                val request = core.requests.start(tally.body, Lifetime.SOCKET)
                id = request.id
                tally.id = id
                request.response.await()
            } catch (e: ConclaveException) {
                if (tally.id != id) return@launch
                tally.id = null
                if (e.retry == Retry.NEVER) {
                    tally.results.close(e)
                } else {
                    core.later(maxOf(e.pauseMillis, 1_000)) { start(tally) }
                }
            }
        }
    }

    private fun stop(tally: Subscription) {
        open -= tally
        if (tally.id == null || core.status.value !is Status.Connected) return
        core.requests.start(fields("do" to "unwatch", "watch" to tally.id), Lifetime.SOCKET)
    }

    fun receive(id: Long?, result: JsonObject) {
        val tally = result.obj("counts")?.let { counts ->
            val (other, total, users) = listOf("other", "total", "users").map { result.long(it)?.toInt() ?: 0 }
            ItemTally(counts.mapValues { it.value.jsonPrimitive.int }, other, total, users, result.long("rev") ?: 0)
        }
        open.find { it.id == id }?.results?.trySend(tally)
    }

    fun close() = open.forEach { it.results.close() }
}
