package conclave

import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.serialization.KSerializer
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.serializer

/**
 * A room, as an interface that tests can replace with a fake or a mock. [ConclaveRoom] implements it, and documents
 * each member. Later releases may add members.
 */
public interface SharedRoom : SharedStore {
    public val peerId: String
    public val peers: StateFlow<List<Peer>>
    public val peerCount: StateFlow<Int>
    public val status: StateFlow<Status>
    public val statusChanges: Flow<Status>
    public val errors: Flow<ConclaveException>
    public val presence: StateFlow<Map<String, JsonElement>>
    public val time: Long

    public fun store(name: String): SharedStore

    public fun <T> setPresence(serializer: KSerializer<T>, value: T)

    public suspend fun <T> send(
        topic: String,
        serializer: KSerializer<T>,
        data: T,
        to: Recipients? = null,
        echo: Boolean = false,
    )

    public fun <T> sendEphemeral(topic: String, serializer: KSerializer<T>, data: T, to: Recipients? = null)

    public fun <T> messages(topic: String, serializer: KSerializer<T>): Flow<Message<T>>

    public fun <T> kept(topic: String, serializer: KSerializer<T>): StateFlow<List<KeptMessage<T>>>

    public fun hasOlder(topic: String): StateFlow<Boolean>

    public suspend fun loadOlder(topic: String, limit: Int = 50)

    public suspend fun deleteMessage(topic: String, id: String)

    public suspend fun removePeer(id: String, bar: Boolean = true)

    public suspend fun setRole(id: String, role: String)

    public suspend fun end()

    public fun wake()

    public suspend fun leave()
}

/** See [ConclaveRoom.setPresence]. */
public inline fun <reified T> SharedRoom.setPresence(value: T): Unit = setPresence(serializer<T>(), value)

/** See [ConclaveRoom.send]. */
public suspend inline fun <reified T> SharedRoom.send(
    topic: String,
    data: T,
    to: Recipients? = null,
    echo: Boolean = false,
): Unit = send(topic, serializer<T>(), data, to, echo)

/** See [ConclaveRoom.sendEphemeral]. */
public inline fun <reified T> SharedRoom.sendEphemeral(topic: String, data: T, to: Recipients? = null): Unit =
    sendEphemeral(topic, serializer<T>(), data, to)

/** See [ConclaveRoom.messages]. */
public inline fun <reified T> SharedRoom.messages(topic: String): Flow<Message<T>> = messages(topic, serializer<T>())

/** See [ConclaveRoom.kept]. */
public inline fun <reified T> SharedRoom.kept(topic: String): StateFlow<List<KeptMessage<T>>> =
    kept(topic, serializer<T>())
