package conclave

import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject

/**
 * Puts pages of older messages before the kept ones. A response is not ordered with the events, so a page may have a
 * message whose deletion has already arrived, or may not connect to the list of a later snapshot.
 */
internal class OlderMessages(private val core: Core) {
    private class Wait(val topic: String) {
        var before: String? = null
        val deleted = HashSet<String>()
    }

    /** The requests that began after the last snapshot. */
    private val waits = mutableSetOf<Wait>()

    /** To how many messages the node cuts each topic of a snapshot. */
    var keptLast: Int? = null

    /** Any thread may call this. Everything else in this class runs on the room's dispatcher. */
    suspend fun load(topic: String, read: suspend (before: String) -> JsonObject?) {
        do {
            val wait = Wait(topic)
            var isDone = true
            try {
                inRoom {
                    wait.before = core.state.value.older[topic]
                    waits += wait
                }
                val page = read(wait.before ?: return) ?: return
                inRoom { if (wait in waits) prepend(wait, page) else isDone = false }
            } finally {
                core.scope.launch { waits -= wait }
                leaveRoomThread()
            }
        } while (!isDone)
    }

    private suspend fun inRoom(action: () -> Unit) {
        val job = core.scope.launch { action() }
        job.join()
        if (job.isCancelled) throw core.endError()
    }

    private fun prepend(wait: Wait, page: JsonObject) {
        val state = core.state.value
        val topic = wait.topic
        if (state.older[topic] != wait.before) return // another call has added this page
        val messages = page.objects("messages").map { it.toKept() }.filter { it.id !in wait.deleted }
        val kept = state.kept + (topic to messages + state.kept[topic].orEmpty())
        val older = page.string("next")?.let { state.older + (topic to it) } ?: (state.older - topic)
        core.publish(state.copy(kept = kept, older = older), emptyList())
    }

    fun deleted(topic: String, id: String) = waits.filter { it.topic == topic }.forEach { it.deleted += id }

    /** Returns [State.older] for the lists of a new snapshot. */
    fun replaced(kept: Map<String, List<KeptMessage<JsonElement>>>): Map<String, String> {
        waits.clear()
        return kept.filterValues { it.size == keptLast }.mapValues { it.value.first().id }
    }
}
