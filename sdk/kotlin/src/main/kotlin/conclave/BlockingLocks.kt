package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.async
import kotlinx.coroutines.joinAll
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeoutOrNull
import kotlin.time.Duration

/** How long a room that is closing keeps the locks of work that has not ended. */
private const val CLOSE_TIMEOUT = 15_000L

/** The locks that the threads of one [BlockingRoom] hold or wait for. */
internal class BlockingLocks(private val room: ConclaveRoom) {
    /** Its monitor also guards [isClosing]. */
    private val holdings = HashSet<Holding>()
    private var isClosing = false

    /** Waits for a lock. [worker] is the thread that will work under it, or `null` for a handle from `acquire`. */
    fun acquire(place: Place, wait: Duration, worker: Worker?): Holding {
        val holding = synchronized(holdings) {
            if (isClosing) throw roomLeft()
            Holding(room, place, wait, worker).also { holdings += it }
        }
        holding.job.invokeOnCompletion { synchronized(holdings) { holdings -= holding } }
        holding.awaitGrant()
        return holding
    }

    /** See [BlockingRoom.close]. */
    fun close() {
        val all = synchronized(holdings) {
            isClosing = true
            holdings.toList()
        }
        val working = all.filter { !it.endWait() && it.worker != null }
        val (own, others) = working.partition { it.worker?.thread === Thread.currentThread() }
        own.forEach { it.outOfTheWay.complete() }
        others.forEach { it.worker?.interrupt(it) }
        val scope = CoroutineScope(roomDispatcher())
        val leaving = scope.async {
            withTimeoutOrNull(CLOSE_TIMEOUT) { working.map { it.job }.joinAll() }
            room.leave()
        }
        if (own.isEmpty()) return leaving.awaitUninterruptibly()
        scope.async { withTimeoutOrNull(CLOSE_TIMEOUT) { others.map { it.outOfTheWay }.joinAll() } }
            .awaitUninterruptibly()
    }
}

/** One blocking caller's use of a lock. A coroutine holds the lock until [release], so no thread is parked. */
internal class Holding(room: ConclaveRoom, val place: Place, wait: Duration, val worker: Worker?) {
    private val granted = CompletableDeferred<Guard>()
    private val workEnded = Job()

    /** The lock is released, or its thread has called `close`. Two such threads must not wait for each other. */
    val outOfTheWay = Job()

    val job = CoroutineScope(unlimitedThreads).async {
        room.core.locks.use(place, wait, room.writeTimeout, lends = false) { guard ->
            // Even after a loss, the next thread of this room must wait for the end of the work.
            if (granted.complete(guard)) withContext(NonCancellable) { workEnded.join() }
        }
    }

    /** It is set when [awaitGrant] has returned. */
    lateinit var guard: Guard
        private set

    /** Whether the work has been told to stop, because the lock is lost or the room is closing. */
    @Volatile var isStopped = false

    /** Whether that happened while the work ran, so that its thread was interrupted. */
    @Volatile var hasInterrupted = false

    init {
        job.invokeOnCompletion { error ->
            error?.let(granted::completeExceptionally)
            outOfTheWay.complete()
        }
    }

    fun awaitGrant() {
        try {
            guard = blocking { granted.await() }
        } catch (e: InterruptedException) {
            job.cancel()
            workEnded.complete()
            throw e
        }
    }

    /** Fails the wait, and reports whether the lock had not been granted yet. */
    fun endWait(): Boolean = granted.completeExceptionally(roomLeft()).also { if (it) job.cancel() }

    /** Calls [action] on the room's thread if the lock is lost before its release. */
    fun onLoss(action: () -> Unit) {
        guard.onLoss { if (workEnded.isActive) action() }
    }

    /** Releases the lock. The first call throws [LockLost] if the lock was lost before. */
    fun release() {
        if (workEnded.complete()) job.awaitUninterruptibly()
    }
}

/** A thread that works under locks. It tells the interrupts that these cause from those of the application. */
internal class Worker private constructor() {
    val thread: Thread = Thread.currentThread()

    // The monitor guards these fields, so that no interrupt arrives after the work.
    private val holdings = mutableListOf<Holding>()
    private var hasInterrupted = false
    private var wasInterruptedBefore = false

    @Synchronized
    fun holds(core: Core, place: Place) = holdings.any { it.guard.isOf(core, place) }

    /** Runs [work] on this thread, which is interrupted if the lock is lost meanwhile. */
    fun <T> run(holding: Holding, work: () -> T): Result<T> {
        synchronized(this) { holdings += holding }
        ofThread.set(this)
        holding.onLoss { interrupt(holding) }
        try {
            return runCatching(work)
        } finally {
            leave(holding)
        }
    }

    @Synchronized
    fun interrupt(holding: Holding) {
        holding.isStopped = true
        if (holding !in holdings) return
        if (!hasInterrupted) wasInterruptedBefore = thread.isInterrupted
        hasInterrupted = true
        holding.hasInterrupted = true
        thread.interrupt()
    }

    @Synchronized
    private fun leave(holding: Holding) {
        holdings -= holding
        if (holdings.isEmpty()) ofThread.remove()
        if (!hasInterrupted) return
        // The work may have consumed an interrupt that was meant for an outer lock's work, or for the whole thread.
        hasInterrupted = holdings.any { it.isStopped }
        if (hasInterrupted || wasInterruptedBefore) thread.interrupt() else Thread.interrupted()
    }

    companion object {
        private val ofThread = ThreadLocal<Worker>()

        fun current(): Worker = ofThread.get() ?: Worker()
    }
}
