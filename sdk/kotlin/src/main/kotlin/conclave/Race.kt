package conclave

import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.withTimeoutOrNull

private const val HEAD_START = 1_000L

/** The least number of sockets that a race may open. Behind one address, each may reach another node. */
private const val MIN_ENTRANTS = 6

/**
 * Opens sockets to [count] servers in turn, and returns the first that opens. Each has a head start before the next is
 * tried too. If all that were tried fail, it throws the error of the first.
 */
internal suspend fun race(count: Int, open: (Int) -> Socket): IndexedValue<Socket> {
    val sockets = mutableListOf<Socket>()
    val news = Channel<Unit>(Channel.CONFLATED)
    var winner: IndexedValue<Socket>? = null
    try {
        while (winner == null) {
            if (sockets.size < maxOf(count, MIN_ENTRANTS)) {
                sockets += open(sockets.size).apply { opened.invokeOnCompletion { news.trySend(Unit) } }
            }
            withTimeoutOrNull(HEAD_START) { news.receive() }
            val ended = sockets.withIndex().filter { it.value.opened.isCompleted }
            winner = ended.find { it.value.opened.await() == null }
            if (winner == null && ended.size == sockets.size) throw checkNotNull(sockets[0].opened.await())
        }
        return winner
    } finally {
        sockets.filter { it !== winner?.value }.forEach { it.abort() }
    }
}
