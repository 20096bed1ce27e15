package conclave

import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.mapNotNull
import kotlinx.coroutines.launch
import kotlinx.serialization.KSerializer
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.serializer
import kotlin.time.Duration

/**
 * Joins a room, and returns when the local copy is complete. Call [ConclaveRoom.leave] when you no longer need it.
 *
 * ```
 * val room = joinRoom("standup") {
 *     servers("https://n1.example.com", "https://n2.example.com")
 *     token { api.token() }
 * }
 * ```
 *
 * @throws ConclaveException if the servers refuse the client, or if [RoomOptions.joinTimeout] passes.
 */
public suspend fun joinRoom(room: String, configure: RoomOptions.() -> Unit): ConclaveRoom {
    val options = RoomOptions().apply(configure)
    val core = Core(room, options)
    core.start()
    val timer = core.later(options.joinTimeout.inWholeMilliseconds) {
        if (core.joined.isActive) {
            val cause = core.connection.obstacle()
            val message = "could not join within ${options.joinTimeout}: ${cause.message}"
            core.close(ConclaveException(cause.code, message, Retry.SAFE, cause.details, cause))
        }
    }
    try {
        core.joined.await()
    } catch (e: CancellationException) {
        core.scope.launch { core.close(null) }
        throw e
    } finally {
        leaveRoomThread()
    }
    timer.cancel()
    // The time counts from here, because a busy dispatcher may have resumed the caller long after the join.
    return ConclaveRoom(core, options.writeTimeout).also { core.later(MESSAGES_HELD_FOR, core.messages::stopHolding) }
}

/** One client in a room. It is also the room's store `default`. Get one from [joinRoom]; any thread may use it. */
public class ConclaveRoom internal constructor(core: Core, writeTimeout: Duration) :
    ConclaveStore(core, "default", writeTimeout),
    SharedRoom {
    /** The id of this client's peer. It changes when [status] reports a new peer, and is empty for an observer. */
    override val peerId: String get() = core.state.value.self.orEmpty()

    /** The servers' time in milliseconds since 1970, which is the same for all clients whatever their clocks show. */
    override val time: Long get() = core.clock.now

    /** Everybody in the room, including this client, in the order in which they joined. */
    override val peers: StateFlow<List<Peer>> = View(core.state, "peers", { it.peers }) {
        it.values.sortedWith(compareBy(Peer::joinedRev, Peer::id))
    }

    /** The number of peers, including this client. It is also available with `Watch(peerCount = true)`. */
    override val peerCount: StateFlow<Int> = View(core.state, "peerCount", { it.peerCount ?: it.peers.size }) { it }

    /** The current state of the connection. */
    override val status: StateFlow<Status> = core.status.asStateFlow()

    /** Each later change of [status]. Unlike a `StateFlow`, it skips none, so no new peer or session goes unnoticed. */
    override val statusChanges: Flow<Status> = core.statusChanges.flow()

    /** Errors that no caller waits for, such as a value of the wrong type. Without a collector, they are logged. */
    override val errors: Flow<ConclaveException> = core.errors.flow()

    /** The presence values of the other peers, by peer id. */
    override val presence: StateFlow<Map<String, JsonElement>> = core.presence.others.asStateFlow()
        get() = field.also { core.watch.checkPresence() }

    /** Returns a handle for a store. Stores need not be created. */
    override fun store(name: String): ConclaveStore = store(name, writeTimeout)

    /** Returns a handle for a store, with its own timeout for writes. */
    public fun store(name: String, writeTimeout: Duration = this.writeTimeout): ConclaveStore =
        ConclaveStore(core, name, writeTimeout)

    /** Sets a value that the others see while this peer is in the room, such as a cursor. It is not stored. */
    public inline fun <reified T> setPresence(value: T): Unit = setPresence(serializer<T>(), value)

    /** Like the other `setPresence`, with an explicit serializer. */
    override fun <T> setPresence(serializer: KSerializer<T>, value: T): Unit =
        core.presence.set(core.values.encode("presence", serializer, value))

    /** Sends a message once, in order with the writes. The sender receives it only with [echo]. */
    public suspend inline fun <reified T> send(
        topic: String,
        data: T,
        to: Recipients? = null,
        echo: Boolean = false,
    ): Unit = send(topic, serializer<T>(), data, to, echo)

    /** Like the other `send`, with an explicit serializer. */
    override suspend fun <T> send(topic: String, serializer: KSerializer<T>, data: T, to: Recipients?, echo: Boolean) {
        val body = message(topic, core.values.encode(topic, serializer, data), to, "echo" to echo)
        core.perform(Write(writeTimeout, mayShare = true) { body })
    }

    /** Sends a message that may be lost, such as a reaction. It is dropped if there is no connection. */
    public inline fun <reified T> sendEphemeral(topic: String, data: T, to: Recipients? = null): Unit =
        sendEphemeral(topic, serializer<T>(), data, to)

    /** Like the other `sendEphemeral`, with an explicit serializer. */
    override fun <T> sendEphemeral(topic: String, serializer: KSerializer<T>, data: T, to: Recipients?) {
        val body = message(topic, core.values.encode(topic, serializer, data), to, "ephemeral" to true)
        core.scope.launch {
            try {
                core.requests.once(body)
            } catch (e: ConclaveException) {
                if (e.retry == Retry.NEVER && status.value is Status.Connected) core.report(e)
            }
        }
    }

    /**
     * Emits the later messages on a topic, and completes when the room ends. A message that is not a [T] is skipped,
     * and reported to [errors]. A collector that falls 10,000 messages behind fails with `limit_exceeded`.
     * Right after the join, a collector first gets the messages since the join, unless the topic keeps them.
     */
    public inline fun <reified T> messages(topic: String): Flow<Message<T>> = messages(topic, serializer<T>())

    /** Like the other `messages`, with an explicit serializer. */
    override fun <T> messages(topic: String, serializer: KSerializer<T>): Flow<Message<T>> {
        core.watch.checkTopic(topic)
        return core.messages.flow(topic).mapNotNull {
            orReport { Message(topic, core.values.decodeValue(topic, serializer, it.data), it.from) }
        }
    }

    /**
     * Follows the messages that a topic keeps, oldest first. They include this client's own. A message that is not a
     * [T] is left out, and reported to [errors].
     */
    public inline fun <reified T> kept(topic: String): StateFlow<List<KeptMessage<T>>> = kept(topic, serializer<T>())

    /** Like the other `kept`, with an explicit serializer. */
    override fun <T> kept(topic: String, serializer: KSerializer<T>): StateFlow<List<KeptMessage<T>>> {
        core.watch.checkTopic(topic)
        return View(core.state, listOf("kept", topic, serializer.descriptor), { it.kept[topic] }) { messages ->
            messages.orEmpty().mapNotNull {
                orReport { KeptMessage(it.id, core.values.decodeValue(topic, serializer, it.data), it.from, it.name) }
            }
        }
    }

    /** Follows whether the servers may keep older messages than [kept] has, because of `messages` in [Watch]. */
    override fun hasOlder(topic: String): StateFlow<Boolean> =
        View(core.state, listOf("older", topic), { it.older[topic] }) { it != null }

    /**
     * Adds up to [limit] older messages, at most 1,000, to the start of [kept]. Calls that overlap add the same page
     * once. After a long outage, the list has only the last messages again.
     */
    override suspend fun loadOlder(topic: String, limit: Int): Unit = core.older.load(topic) { before ->
        call(fields("do" to "messages", "topic" to topic, "before" to before, "limit" to minOf(limit, 1_000)))
    }

    private fun <T> orReport(decode: () -> T): T? = try {
        decode()
    } catch (e: ConclaveException) {
        core.report(e)
        null
    }

    /** Deletes a kept message for everybody. An absent message is not an error. */
    override suspend fun deleteMessage(topic: String, id: String) {
        call(fields("do" to "delete_message", "topic" to topic, "message" to id))
    }

    /** Removes a peer from the room. Its user is also banned, unless [bar] is false. */
    override suspend fun removePeer(id: String, bar: Boolean) {
        call(fields("do" to "remove_peer", "peer" to id, "bar" to bar))
    }

    /** Gives a peer another role. */
    override suspend fun setRole(id: String, role: String) {
        call(fields("do" to "set_role", "peer" to id, "role" to role))
    }

    /** Ends the session, which deletes its data and closes the room for everybody. */
    override suspend fun end() {
        core.endsSession = true
        try {
            call(fields("do" to "end"))
        } catch (e: ConclaveException) {
            core.endsSession = e.retry == Retry.UNKNOWN
            throw e
        }
    }

    /** Checks the connection now. Call it when the app comes to the foreground, and when the network changes. */
    override fun wake() {
        core.scope.launch { core.connection.wake() }
    }

    /**
     * Waits for earlier writes, refuses later ones, and leaves the room, which frees this peer's locks and claims.
     * The client leaves even if the caller is cancelled. Calling this again does nothing.
     */
    override suspend fun leave(): Unit = core.leave()
}
