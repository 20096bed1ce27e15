package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.delay
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.joinAll
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.serialization.Serializable
import okhttp3.OkHttpClient
import okhttp3.WebSocket
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.fail
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.CopyOnWriteArrayList
import java.util.concurrent.Executors
import java.util.concurrent.atomic.AtomicInteger
import kotlin.random.Random

/** Random calls from several dispatchers, with timeouts, cut sockets and broken locks. SEED chooses the calls. */
class StormTest {
    @Serializable
    data class Old(val id: Int, val n: Int)

    @Serializable
    data class New(val id: Int, val n: Int, val note: String)

    private val seed = System.getenv("SEED")?.toInt() ?: 1
    private val sockets = CopyOnWriteArrayList<WebSocket>()
    private val confirmed = ConcurrentHashMap.newKeySet<Int>()
    private val edits = AtomicInteger()
    private val holders = AtomicInteger()

    @Test
    fun `a storm loses nothing, repeats nothing, and keeps locks exclusive`() = roomTest {
        val http = OkHttpClient()
        val factory = WebSocket.Factory { request, listener -> http.newWebSocket(request, listener).also(sockets::add) }
        val clients = List(2) { join { webSocketFactory = factory } }
        val cards = List(3) { New(it, 0, "note $it") }
        clients[0].set("cards", cards)
        clients[0].set("account/0", 100)
        clients[1].set("ready", true)
        for (room in clients) {
            launch { room.changes().collect { delay(1_000) } }
            launch { runCatching { room.value<List<Int>>("log").collect { error("a collector throws") } } }
        }
        Executors.newSingleThreadExecutor().asCoroutineDispatcher().use { oneThread ->
            val dispatchers = listOf(oneThread, oneThread, Dispatchers.Default, Dispatchers.Unconfined)
            List(8) { worker ->
                launch(dispatchers[worker / 2]) {
                    val random = Random(seed * 100 + worker)
                    repeat(STEPS) { step(this@roomTest, clients[worker % 2], random, worker * STEPS + it) }
                }
            }.joinAll()
        }
        clients.forEach { it.set("done", true) }
        verify(join(), cards)
        clients.forEach { it.leave() }
        http.dispatcher.executorService.shutdown()
    }

    private suspend fun step(test: RoomTest, room: ConclaveRoom, random: Random, number: Int) {
        val patience = if (random.nextInt(3) == 0) random.nextLong(8) else Long.MAX_VALUE
        val (kind, index) = random.nextInt(20) to random.nextInt(3)
        withTimeoutOrNull(patience) {
            when (kind) {
                0 -> sockets.takeLast(2)[index % 2].cancel()
                1 -> loseLock(test, room, "busy$number")
                in 2..4 -> room.withLock("turn") { takeTurn() }
                in 5..8 -> editCard(room, index)
                in 9..11 -> room.transact { transfer(it, index) }
                12 -> assertRefused("wrong_type", "") { room.add("cards", 1) }
                else -> room.append("log", number).also { confirmed += number }
            }
        }
    }

    private suspend fun takeTurn() = try {
        assertEquals(1, holders.incrementAndGet(), "holders of the lock, seed $seed")
        delay(1)
    } finally {
        holders.decrementAndGet()
    }

    private suspend fun loseLock(test: RoomTest, room: ConclaveRoom, key: String) = assertRefused("stale_fence", key) {
        room.lock(key) {
            test.breakLock(key)
            // An unconfined caller can be on the thread that runs all timers, without which no room can reconnect.
            val isOnTimerThread = "DefaultExecutor" in Thread.currentThread().name
            if (isOnTimerThread) withContext(Dispatchers.IO) { spin() } else spin()
        }
    }

    private fun CoroutineScope.spin() {
        repeat(30_000) {
            ensureActive()
            Thread.sleep(1)
        }
        fail("a block ran on without its lock, seed $seed")
    }

    private suspend fun editCard(room: ConclaveRoom, id: Int) {
        room.change<List<Old>>("cards") { cards ->
            cards.orEmpty().map { if (it.id == id) it.copy(n = it.n + 1) else it }.reversed()
        }
        edits.incrementAndGet()
    }

    private fun transfer(tx: Transaction, to: Int) {
        val richest = tx.entries<Int>("account/").maxByOrNull { it.value } ?: return
        tx.set(richest.key, richest.value - 1)
        tx.set("account/$to", (tx.get<Int>("account/$to") ?: 0) + 1)
    }

    private fun verify(room: ConclaveRoom, cards: List<New>) {
        val log = room.get<List<Int>>("log").orEmpty()
        assertTrue(confirmed.isNotEmpty() && log.containsAll(confirmed), "a confirmed write is missing, seed $seed")
        for (own in log.groupBy { it / STEPS }.values) assertEquals(own.distinct().sorted(), own, "seed $seed")
        val stored = room.get<List<New>>("cards").orEmpty().sortedBy { it.id }
        assertEquals(cards, stored.map { it.copy(n = 0) }, "seed $seed")
        assertTrue(stored.sumOf { it.n } >= edits.get(), "an edit is missing, seed $seed")
        assertEquals(100, (0..2).sumOf { room.get<Int>("account/$it") ?: 0 }, "seed $seed")
    }
}

private const val STEPS = 40
