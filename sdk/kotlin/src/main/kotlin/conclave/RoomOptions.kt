package conclave

import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonElement
import okhttp3.HttpUrl
import okhttp3.HttpUrl.Companion.toHttpUrlOrNull
import okhttp3.WebSocket
import okio.utf8Size
import kotlin.time.Duration
import kotlin.time.Duration.Companion.seconds

/** The options of [joinRoom]. Only [servers] is required. */
public class RoomOptions internal constructor() {
    private var addresses = emptyList<String>()
    internal var fixedToken: String? = null
    internal var fetchToken: (suspend () -> String)? = null

    /** The room is for a [BlockingRoom] or for one of its watches, so no flow reports its end. */
    internal var isBlocking = false

    /** The name that the other peers see. */
    public var name: String? = null

    /** The application's own id for this peer. */
    public var ref: String? = null

    /** Data that the other peers see, such as the URL of an avatar. */
    public var data: JsonElement? = null

    /** The profile that sets the room's limits. It applies only if this client starts the session. */
    public var profile: String? = null

    /** How long a disconnected peer stays. It applies only if this client starts the session and may `open` rooms. */
    public var grace: Duration? = null

    /**
     * The silence after which a node counts this client's connection as broken, and the grace period begins. The node
     * clamps it to between 6 seconds and its own limit, a minute, which is also the default. Set it to free the
     * locks of a dead machine sooner.
     */
    public var heartbeatTimeout: Duration? = null

    /** Makes the room persistent: its data stays when everybody has left. It needs the `open` permission. */
    public var lasting: Boolean = false

    /** Watches the room without becoming a peer. An observer can write and send, but has no locks or claims. */
    public var observe: Boolean = false

    /** How many messages each topic keeps for late joiners. It applies only if this client may `open` rooms. */
    public var keep: Map<String, Int>? = null

    /** Limits what this client receives. By default, it receives everything. */
    public var watch: Watch = Watch()

    /** How long [joinRoom] keeps trying. Once the client has joined, it reconnects indefinitely. */
    public var joinTimeout: Duration = 15.seconds

    /** How long a write may take, including the time that it waits for a connection. */
    public var writeTimeout: Duration = 10.seconds

    /** Converts typed values. The default ignores unknown fields and writes default values. */
    public var json: Json = Json {
        ignoreUnknownKeys = true
        encodeDefaults = true
    }

    /**
     * The JSON fields that identify an item of a list if it has no `id`; the first one that it has applies. They tell
     * `change` which item the fields that your type lacks belong to. An item with another value there is a new one.
     */
    public var idFields: List<String> = emptyList()

    /** Opens the sockets. Pass an `OkHttpClient` to use its proxy, certificate pins or certificate authority. */
    public var webSocketFactory: WebSocket.Factory? = null

    /** Sets the URLs of the nodes, such as `https://n1.example.com`. */
    public fun servers(urls: Iterable<String>) {
        addresses = urls.toList()
    }

    /** Sets the URLs of the nodes, such as `https://n1.example.com`. */
    public fun servers(vararg urls: String): Unit = servers(urls.asList())

    /** Sets a token that never changes. */
    public fun token(token: String) {
        fixedToken = token.trim()
        fetchToken = null
    }

    /**
     * Sets a function that gets a fresh token. It is called when the servers need one, not at each reconnect. If it
     * throws a [ConclaveException] with the code `forbidden`, the room ends. Other failures are retried.
     */
    public fun token(fetch: suspend () -> String) {
        fixedToken = null
        fetchToken = fetch
    }

    internal fun socketUrls(room: String): List<HttpUrl> {
        if (room in setOf("", ".", "..") || '*' in room || room.any(Char::isISOControl) || room.utf8Size() > 256) {
            throw badRequest("\"$room\" cannot be the name of a room: use 1 to 256 bytes, no * or control characters")
        }
        if (addresses.isEmpty()) throw badRequest("servers: give the URL of at least one node")
        return addresses.map { address ->
            val url = address.replace(Regex("^ws"), "http").toHttpUrlOrNull()
                ?: throw badRequest("servers: \"${address.lines()[0]}\" is not a URL like https://n1.example.com")
            url.newBuilder().addPathSegments("v1/rooms").addPathSegment(room).addPathSegment("socket").build()
        }
    }

    internal fun hello() = fields(
        "do" to "hello",
        "floors" to true,
        "v" to 1,
        "agent" to "kotlin/0.19.0",
        "name" to name,
        "ref" to ref,
        "data" to data,
        "profile" to profile,
        "grace_ms" to grace?.inWholeMilliseconds,
        "heartbeat_timeout_ms" to heartbeatTimeout?.inWholeMilliseconds,
        "keep" to keep,
        "lasting" to true.takeIf { lasting },
        "observe" to true.takeIf { observe },
    ) + if (isBlocking && !observe) watchWithoutEntries else watch.hello()
}
