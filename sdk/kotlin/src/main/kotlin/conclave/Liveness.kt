package conclave

import kotlinx.coroutines.Job
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull

private const val MIN_PATIENCE = 400L
private const val MAX_PATIENCE = 3_000L
private const val PING_TIMEOUT = 5_000L
private const val WAKE_TIMEOUT = 2_000L
private const val MOVES_FORGOTTEN = 60_000L

/** A timer that is later than this has stood still. */
private const val SLEEP_GAP = 3_000L

/** Notices that a socket has fallen silent: it pings, then looks for another server, and at last gives up. */
internal class Liveness(private val core: Core) {
    private val nudges = Channel<Unit>(Channel.CONFLATED)
    private var checkAt = 0L
    private var giveUpAt = Long.MAX_VALUE
    private var searchAt = 0L
    private var moves = 0
    private var movedAt = 0L

    private val recentMoves get() = if (Clock.now() < movedAt + MOVES_FORGOTTEN) moves else 0

    /** It doubles with each move, because a large frame on a slow link looks like silence on every socket. */
    private val patience: Long
        get() {
            val usual = maxOf(MIN_PATIENCE, 4 * minOf(core.clock.roundTrip, MAX_PATIENCE))
            return minOf(MAX_PATIENCE, usual shl minOf(recentMoves, 3))
        }

    /** A request has been sent. */
    fun expect() {
        if (checkAt > Clock.now() + patience) nudges.trySend(Unit)
    }

    /** Sends a ping unless one is under way, and gives up if nothing arrives within the timeout. */
    fun probe(socket: Socket, timeout: Long = WAKE_TIMEOUT) {
        val leavesAt = Clock.now() + core.requests.backlog
        if (socket.pingedAt == null) {
            searchAt = leavesAt + patience
            socket.pingedAt = Clock.now()
            giveUpAt = Long.MAX_VALUE
            core.scope.launch { core.clock.ping() }
        }
        giveUpAt = minOf(giveUpAt, leavesAt + timeout)
        nudges.trySend(Unit)
    }

    fun moved() {
        moves = recentMoves + 1
        movedAt = Clock.now()
    }

    /** Returns when the socket is to be given up. [search] gets a test of whether the silence still lasts. */
    suspend fun watch(socket: Socket, pingInterval: Long, search: suspend (() -> Boolean) -> Unit) = coroutineScope {
        var searching: Job? = null
        var searchingFor: Long? = null
        while (true) {
            val now = Clock.now()
            val pingedAt = socket.pingedAt
            if (pingedAt != searchingFor) searching?.cancel()
            val next = when (pingedAt) {
                null -> pingAt(socket.heardAt, pingInterval)
                searchingFor -> giveUpAt
                else -> minOf(giveUpAt, searchAt)
            }
            if (now < next) {
                checkAt = minOf(next, now + 1_000)
                withTimeoutOrNull(checkAt - now) { nudges.receive() }
                if (Clock.now() > now + SLEEP_GAP) probe(socket)
            } else if (pingedAt == null) {
                probe(socket, PING_TIMEOUT)
            } else if (now < giveUpAt) {
                searchingFor = pingedAt
                searching = launch { search { socket.pingedAt == pingedAt } }
            } else {
                break
            }
        }
        searching?.cancel()
    }

    private fun pingAt(heardAt: Long, pingInterval: Long): Long {
        val lateAt = core.requests.dueSince?.let { maxOf(it, heardAt) + patience } ?: Long.MAX_VALUE
        return minOf(lateAt, heardAt + pingInterval + 1_000)
    }
}
