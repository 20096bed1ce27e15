package conclave

import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject

/** The state of a room's connection. */
public sealed interface Status {
    /**
     * The client is in the room.
     *
     * @property newPeer the outage was longer than the grace period. The old peer's locks, waits and claims are gone.
     * @property newSession the session ended during the outage, and the client has joined the next one.
     */
    public data class Connected(val newPeer: Boolean = false, val newSession: Boolean = false) : Status

    /** The connection is lost. The client reconnects by itself, and writes wait until it has. */
    public data class Reconnecting(val error: ConclaveException) : Status

    /** The room has ended for this client. [error] is `null` after [ConclaveRoom.leave]. */
    public data class Closed(val error: ConclaveException?) : Status
}

/** Who wrote an entry or sent a message. [peer] is `null` for a backend. */
public data class Author(val peer: String?, val user: String?, val ref: String?, val role: String?)

/** A key with its value. [rev] is the revision of its last write; [boundTo] is the peer whose leaving deletes it. */
public data class Entry(
    val key: String,
    val value: JsonElement,
    val version: Long,
    val rev: Long,
    val createdRev: Long,
    val by: Author,
    val boundTo: String?,
) {
    internal var expiry: Expiry? = null

    /**
     * When the entry expires, in milliseconds since 1970 on the clock of [ConclaveRoom.time], or `null` if it has no
     * deadline. It takes no part in [equals] and [copy].
     */
    public val expiresAt: Long? get() = expiry?.time
}

/** A change of one key. [entry] is `null` if the key was deleted. */
public data class Change(val store: String, val key: String, val entry: Entry?)

/** Somebody in the room. A peer that is not [attached] has lost its connection, and may still come back. */
public data class Peer(
    val id: String,
    val name: String?,
    val user: String?,
    val ref: String?,
    val role: String,
    val data: JsonElement?,
    val attached: Boolean,
    val joinedRev: Long,
)

/** A message, ephemeral or not. */
public data class Message<out T>(val topic: String, val data: T, val from: Author)

/** A message that its topic keeps. [name] is that of the sending peer, which may have left since. */
public data class KeptMessage<out T>(val id: String, val data: T, val from: Author, val name: String?)

/** The recipients of a message: everybody who is in one of these lists. */
public data class Recipients(
    val peers: List<String> = emptyList(),
    val users: List<String> = emptyList(),
    val refs: List<String> = emptyList(),
    val roles: List<String> = emptyList(),
)

internal fun Recipients.encode() =
    mapOf("peers" to peers, "users" to users, "refs" to refs, "roles" to roles).filterValues { it.isNotEmpty() }

internal data class Place(val store: String, val key: String) {
    fun request(verb: String, vararg more: Pair<String, Any?>) =
        fields("do" to verb, "store" to store, "key" to key, *more)

    /** Returns a condition of a transaction on this key. */
    fun condition(test: JsonObject) = JsonObject(fields("store" to store, "key" to key) + test)
}

internal val oldestFirst = compareBy(Entry::createdRev, Entry::key)

internal fun JsonObject.toPlace() = Place(requireNotNull(string("store")), requireNotNull(string("key")))

private fun JsonObject?.toAuthor() =
    Author(this?.string("peer"), this?.string("user"), this?.string("ref"), this?.string("role"))

internal fun JsonObject.toMessage() = Message(requireNotNull(string("topic")), getValue("data"), obj("from").toAuthor())

internal fun JsonObject.toKept() =
    KeptMessage(requireNotNull(string("id")), getValue("data"), obj("from").toAuthor(), string("name"))

internal fun JsonObject.toEntry() = Entry(
    key = requireNotNull(string("key")),
    value = getValue("value"),
    version = long("version") ?: 0,
    rev = long("rev") ?: 0,
    createdRev = long("created_rev") ?: 0,
    by = obj("by").toAuthor(),
    boundTo = string("bound_to"),
).also { entry -> entry.expiry = string("expires_at")?.let { Expiry(it, string("at").orEmpty()) } }

internal fun JsonObject.toPeer() = Peer(
    id = requireNotNull(string("peer")),
    name = string("name"),
    user = string("user"),
    ref = string("ref"),
    role = string("role").orEmpty(),
    data = this["data"],
    attached = string("state") != "detached",
    joinedRev = long("joined_rev") ?: 0,
)
