package conclave

import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.onCompletion
import kotlinx.serialization.json.JsonElement

private const val MAX_HELD = 1_000

/** For how many milliseconds after the join its messages are held. */
internal const val MESSAGES_HELD_FOR = 1_000L

/** For how many milliseconds after the first collector of a topic others get the held messages too. */
private const val SHARED_FOR = 100L

/** Delivers messages, and holds those since the join for the first collectors of each topic. */
internal class Messages {
    /** Its monitor guards the other properties, so that a new collector gets each message once. */
    private val live = Broadcast<Message<JsonElement>>()
    private var held: ArrayDeque<Message<JsonElement>>? = ArrayDeque()
    private val sharedUntil = HashMap<String, Long>()

    fun flow(topic: String): Flow<Message<JsonElement>> {
        val messages = live.flow(first = { heldFor(topic) }) { it.topic == topic }
        return messages.onCompletion { synchronized(live) { if (held != null) sharedUntil[topic] = Long.MIN_VALUE } }
    }

    private fun heldFor(topic: String): List<Message<JsonElement>> {
        val all = held ?: return emptyList()
        val time = Clock.now()
        val until = sharedUntil.getOrPut(topic) { time + SHARED_FOR }
        return if (time < until) all.filter { it.topic == topic } else emptyList()
    }

    fun send(message: Message<JsonElement>, isKept: Boolean) {
        val receivers = synchronized(live) {
            if (!isKept) held?.add(message)
            held?.takeIf { it.size > MAX_HELD }?.removeFirstOrNull()
            live.receivers()
        }
        live.send(message, receivers)
    }

    fun stopHolding() = synchronized(live) { held = null }

    fun close() {
        stopHolding()
        live.close()
    }
}
