package conclave

import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonElement

internal const val PRESENCE_TOPIC = "~presence"

/** The shortest time between two values of this peer, in milliseconds. */
private const val INTERVAL = 50L

/** The values that peers show each other without storing them. */
internal class Presence(private val core: Core) {
    private val outdated = Channel<Unit>(Channel.CONFLATED)
    private var isRefused = false

    @Volatile private var own: JsonElement? = null

    val others = MutableStateFlow(emptyMap<String, JsonElement>())

    fun set(value: JsonElement) {
        if (value == own) return
        own = value
        resend()
    }

    fun resend() = outdated.trySend(Unit)

    fun start() = core.scope.launch {
        while (true) {
            outdated.receive()
            val value = own ?: continue
            core.awaitReady()
            try {
                core.requests.once(message(PRESENCE_TOPIC, own ?: value, to = null, "ephemeral" to true))
                isRefused = false
            } catch (e: ConclaveException) {
                if (e.retry == Retry.SAFE) {
                    delay(maxOf(e.pauseMillis, INTERVAL))
                    resend()
                } else {
                    // Cursors move all the time, so a run of refusals is reported once.
                    if (!isRefused && core.status.value is Status.Connected) core.report(e)
                    isRefused = true
                }
            }
            delay(INTERVAL)
        }
    }

    fun receive(message: Message<JsonElement>) {
        val peer = message.from.peer ?: return
        if (peer in core.state.value.peers) others.value += peer to message.data
    }

    fun peerChanged(peer: String?, state: String?) {
        if (state == "left" && peer != null) others.value -= peer
        if (isRefused && peer == core.state.value.self) resend()
    }

    /** A snapshot has replaced the peers, and may have come with a new policy. */
    fun replaced() {
        others.value = others.value.filterKeys { it in core.state.value.peers }
        if (isRefused) resend()
    }
}

internal fun message(topic: String, data: JsonElement, to: Recipients?, option: Pair<String, Boolean>) =
    fields("do" to "send", "topic" to topic, "data" to data, "to" to to?.encode(), option)
