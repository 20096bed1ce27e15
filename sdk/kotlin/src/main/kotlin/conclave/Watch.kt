package conclave

import kotlinx.serialization.json.JsonObject
import kotlin.time.Duration

/**
 * Limits what a client receives, for rooms with many people or much data. Set it as [RoomOptions.watch].
 *
 * Whatever you leave out is watched in full. A pattern is an exact name, or a prefix followed by `*`.
 *
 * @param keys the patterns to watch in the default store. Reading another key from the local copy throws
 *   `bad_request`, and so does `change`, a lock or a claim on it. The other writes and `fetch` work for every key.
 * @param stores the patterns to watch in other stores, by store. With `keys` or `stores`, no other store is watched.
 * @param topics the patterns of the topics to receive. Presence uses the topic `~presence`.
 * @param peerCount receive the number of peers instead of their list. Then [ConclaveRoom.peers] has only this peer,
 *   and reading [ConclaveRoom.presence] throws.
 * @param ownLocks receive only the lock events of this peer.
 * @param interval the shortest time between two updates, from 10 ms to 10 s. Each update is a consistent state. No
 *   message is skipped, and this client's own writes show immediately.
 * @param messages receive only the last so many kept messages of each topic. [ConclaveRoom.loadOlder] fetches more.
 */
public class Watch(
    keys: List<String>? = null,
    stores: Map<String, List<String>>? = null,
    topics: List<String>? = null,
    private val peerCount: Boolean = false,
    private val ownLocks: Boolean = false,
    private val interval: Duration? = null,
    internal val messages: Int? = null,
) {
    private val topicPatterns = topics?.toList()

    /** The patterns by store, or `null` if all keys are watched. */
    private val keyPatterns = (mapOf("default" to (keys ?: listOf("*"))) + stores.orEmpty())
        .mapValues { it.value.toList() }
        .takeIf { keys != null || stores != null }

    /** The fields of `hello` that ask for this. Nodes that do not know one of them ignore it, and send more. */
    internal fun hello() = fields(
        "watch" to if (keyPatterns == null && topicPatterns == null) listOf(fields()) else filters(),
        "kept" to true,
        "kept_last" to messages,
        "peer_count" to true.takeIf { peerCount },
        "own_locks" to true.takeIf { ownLocks },
        "interval_ms" to interval?.inWholeMilliseconds,
    )

    private fun filters(): List<JsonObject> = buildList {
        add(fields("types" to listOf("peer", "session")))
        if (keyPatterns == null) add(fields("types" to listOf("put", "delete", "lock")))
        for ((store, keys) in keyPatterns.orEmpty()) {
            if (keys.isNotEmpty()) add(fields("store" to store, "keys" to keys))
        }
        if (topicPatterns?.isEmpty() != true) add(fields("types" to listOf("message"), "topics" to topicPatterns))
    }

    /** Throws unless a key is watched, or all keys of a pattern are. */
    internal fun checkKey(place: Place): Place {
        if (keyPatterns == null || keyPatterns[place.store].orEmpty().match(place.key)) return place
        val option = if (place.store == "default") "keys" else "stores[\"${place.store}\"]"
        throw badRequest("\"${place.key}\" is not watched: add it to Watch.$option, or read a key with fetch")
    }

    internal fun checkStore(store: String) {
        if (keyPatterns == null || !keyPatterns[store].isNullOrEmpty()) return
        throw badRequest("the store \"$store\" is not watched: add its keys to Watch")
    }

    internal fun checkTopic(topic: String) {
        if (topicPatterns == null || topicPatterns.match(topic)) return
        throw badRequest("the topic \"$topic\" is not watched: add it to Watch.topics")
    }

    internal fun checkPresence() {
        if (peerCount) throw badRequest("the other peers are not watched, and presence needs them")
        checkTopic(PRESENCE_TOPIC)
    }
}

/** The fields of `hello` for a client that follows only its own locks, its own peer and the session. */
internal val watchWithoutEntries = fields(
    "watch" to listOf(fields("types" to listOf("lock", "peer", "session"))),
    "peer_count" to true,
    "own_locks" to true,
)

private fun List<String>.match(name: String) = any {
    if (it.endsWith("*")) name.startsWith(it.dropLast(1)) else it == name
}
