package conclave

import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.cancel
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.coroutines.selects.select
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonObject
import java.util.concurrent.ConcurrentHashMap
import kotlin.time.Duration

internal const val GONE = "the servers no longer have this grant"
internal const val UNCONFIRMED = "the servers have not confirmed it within the grace period"
private const val LONGEST_WAIT = 24 * 60 * 60 * 1000L

/** How long after the end of a wait the servers' response may arrive. */
private const val RESPONSE_MARGIN = 5_000L

/**
 * One caller's use of a lock, from its wait to its release.
 *
 * @property lends whether all writes of the key through the room carry the fence.
 */
internal class Grant(val core: Core, val place: Place, val wait: Duration, val lends: Boolean) {
    private val begun = Clock.now()

    /** The fence, or why there is none. If this fails before the servers respond, the wait is abandoned. */
    val granted = CompletableDeferred<Long>()
    val lost = CompletableDeferred<LockLost>()

    /** The caller has left its block, or has stopped waiting. */
    val finished = Job()

    /** The lock is released, so the next caller of this handle can ask for it. */
    val turnOver = Job()

    /** The lock was granted to this caller, or the servers have put it into the queue. */
    val contested = Job()

    /** [Core.sessionsLost] at the time of the grant. */
    @Volatile var sessionsLost = 0

    /** The release has shown that the lock was lost before. */
    @Volatile var wasGone = false

    /** The servers have confirmed the release. */
    @Volatile var isReleased = false

    @Volatile var block: Job? = null
    var fence: Long? = null
    var isHeld = false

    val waitLeft get() = maxOf(0, wait.inWholeMilliseconds.coerceIn(0, Long.MAX_VALUE / 4) - (Clock.now() - begun))

    fun lose(reason: String) = lost.complete(LockLost(place.key, reason))

    /** Reads the clock, because a process that was frozen can get here before the timer of the lease does. */
    fun checkLease() {
        if (core.lease.isOver) lose(UNCONFIRMED)
    }

    /** Asks the servers whether the grant with this fence is still held. */
    suspend fun isValid(fence: Long?, send: suspend (JsonObject) -> JsonObject): Boolean {
        try {
            return send(place.request("validate", "fence" to fence)).flag("valid")
        } catch (e: ConclaveException) {
            if (e.code != "forbidden") throw e
        }
        // This peer has lost its rights to the key, but may still hold the lock.
        try {
            send(place.request("renew", "fence" to fence))
        } catch (e: ConclaveException) {
            if (e.code != "not_holder") throw e
            return false
        }
        return true
    }

    /** Whether this caller holds the lock, or is queued for it. While the client is offline, a queue proves nothing. */
    val isInTheWay: Boolean
        get() = finished.isActive && !granted.isCancelled &&
            (granted.isCompleted || (contested.isCompleted && core.isReady))

    /** Fails the call. One without a wait gets `locked` only if an [earlier] caller shows that the lock is taken. */
    fun giveUp(earlier: List<Grant>) {
        val name = "the lock \"${place.key}\""
        val error = when {
            wait.isPositive() -> ConclaveException("lock_timeout", "$name was not free in time")
            earlier.any { it.isInTheWay } -> ConclaveException("locked", "$name is taken")
            else -> unavailable("the servers have not said in time whether $name is free")
        }
        granted.completeExceptionally(error)
    }
}

/** A lock that a write depends on. */
internal class Guard(private val grant: Grant, val fence: Long) {
    val place get() = grant.place

    fun lost() = LockLost(place.key, "it is no longer held")

    val isLost get() = grant.lost.isCompleted || grant.turnOver.isCompleted

    fun checkLease() = grant.checkLease()

    fun isOf(core: Core, place: Place) = grant.core === core && grant.place == place

    /** The action may also run after the release. */
    fun onLoss(action: () -> Unit) = grant.lost.invokeOnCompletion { action() }
}

/** The locks of a room handle. The servers see one owner, so the callers of one handle take turns here first. */
internal class Locks(private val core: Core) {
    private val grants = mutableListOf<Grant>()
    private var snapshotRev = 0L

    /** The fences that writes carry. A lost lock stays here until its block has ended, so that late writes fail. */
    val fences: MutableMap<Place, Long> = ConcurrentHashMap()

    /** Runs in the caller's context. Everything else in this class runs on the room's dispatcher. */
    suspend fun <T> use(
        place: Place,
        wait: Duration,
        nestedWait: Duration,
        lends: Boolean,
        block: suspend CoroutineScope.(Guard) -> T,
    ): T {
        if (core.state.value.self == null) throw badRequest("an observer cannot hold a lock")
        val grant = Grant(core, place, wait, lends)
        checkNesting(grant, nestedWait)
        core.scope.launch { serve(grant) }.invokeOnCompletion {
            grant.granted.completeExceptionally(core.endError())
            grant.lose("the room has ended")
            grant.turnOver.complete()
        }
        try {
            val guard = Guard(grant, grant.granted.await())
            leaveRoomThread()
            if (lends) fences[place] = guard.fence
            val result = try {
                checkFinished(place.key, runUntilLost(grant) { block(guard) })
            } finally {
                fences.remove(place)
                grant.finished.complete()
                withContext(NonCancellable) { awaitRelease(grant) }
            }
            // A peer that was removed, or whose session has ended, gets no response to its release.
            val closedWith = (core.status.value as? Status.Closed)?.error?.code
            val end = if (core.sessionsLost != grant.sessionsLost) "session_ended" else closedWith
            val isShutOut = !grant.isReleased && (end == "forbidden" || (end == "session_ended" && !core.endsSession))
            if (grant.wasGone || isShutOut) throw LockLost(place.key, GONE)
            return result
        } finally {
            grant.granted.cancel()
            grant.finished.complete()
            leaveRoomThread()
        }
    }

    private suspend fun <T> runUntilLost(grant: Grant, block: suspend CoroutineScope.() -> T): T {
        val result = try {
            withContext(Inside(grant, currentInside())) {
                val job = coroutineContext.job.also { grant.block = it }
                // The room cancels the block, because the block may never give its own dispatcher a turn.
                grant.lost.invokeOnCompletion { job.cancel("the lock \"${grant.place.key}\" was lost") }
                ensureActive()
                block()
            }
        } catch (e: CancellationException) {
            currentCoroutineContext().ensureActive()
            throw if (grant.lost.isCompleted) grant.lost.await() else e
        }
        grant.checkLease()
        if (grant.lost.isCompleted) throw grant.lost.await()
        return result
    }

    /** Without a connection, the release is sent later, and nobody waits for it. */
    private suspend fun awaitRelease(grant: Grant) = coroutineScope {
        val outage = launch { core.status.first { it !is Status.Connected } }
        either(grant.turnOver, outage)
        outage.cancel()
    }

    private suspend fun serve(grant: Grant) {
        val before = grants.filter { it.place == grant.place }
        grants += grant
        try {
            val timer = core.later(grant.waitLeft + RESPONSE_MARGIN) { grant.giveUp(before) }
            grant.granted.invokeOnCompletion { timer.cancel() }
            if (before.isNotEmpty()) {
                awaitTurn(grant, before)
                if (grant.granted.isCompleted) return
            }
            while (grant.granted.isActive) {
                try {
                    acquire(grant)
                } catch (e: ConclaveException) {
                    // A wait that has time left continues as the new peer, and so does an attempt without a wait.
                    val continues = e is PeerReplaced && (grant.waitLeft > 0 || !grant.wait.isPositive())
                    if (continues) grant.fence = null else grant.granted.completeExceptionally(e)
                }
            }
            if (grant.isHeld) either(grant.finished, grant.lost)
            grant.isHeld = false
            // This also releases a grant that came too late, and one that only this client's clock has declared lost.
            (grant.fence ?: core.replica.grants[grant.place])?.let { fence ->
                val release = Write(Duration.INFINITE, isForLock = true, isConcurrent = true) {
                    grant.place.request(
                        "release",
                        "fence" to fence,
                    )
                }
                core.submit(release) // The block's last writes may still be waiting for the dispatcher.
                try {
                    release.done.await()
                    grant.isReleased = true
                } catch (e: ConclaveException) {
                    grant.wasGone = e.code == "not_holder"
                }
            }
            if (!grant.granted.isCancelled) grant.finished.join()
        } finally {
            grants -= grant
        }
    }

    /** Waits until the earlier callers of this handle are done, or until the grant has failed. */
    private suspend fun awaitTurn(grant: Grant, before: List<Grant>) {
        val timer = if (grant.wait.isPositive()) core.later(grant.waitLeft) { grant.giveUp(before) } else null
        for (other in before) {
            if (timer == null) {
                if (before.none { it.isInTheWay }) either(other.turnOver, other.contested, grant.granted)
                if (before.any { it.isInTheWay }) grant.giveUp(before)
            }
            either(other.turnOver, grant.granted)
        }
        timer?.cancel()
    }

    /** Asks once. It returns without completing the grant if it is worth asking again. */
    private suspend fun acquire(grant: Grant) {
        var started: Request? = null
        var sentAt = 0L
        // The request passes through the queue of writes to keep its order, but does not block that queue.
        val inOrder = Write(Duration.INFINITE, isForLock = true) {
            // Without any wait, the servers would answer `locked` instead of `lock_timeout`.
            val shortest = if (grant.wait.isPositive()) 1L else 0L
            val body = grant.place.request("acquire", "wait_ms" to grant.waitLeft.coerceIn(shortest, LONGEST_WAIT))
            sentAt = Clock.now()
            if (grant.granted.isActive) started = core.requests.start(body, Lifetime.PEER)
            null
        }
        core.writer.add(inOrder)
        inOrder.done.await()
        val request = started ?: return
        request.onWaiting = { grant.contested.complete() }
        if (request.hasWaited) grant.contested.complete()
        either(request.response, grant.granted)
        if (request.response.isActive) core.requests.persist(fields("do" to "cancel", "request" to request.id))
        val fence = try {
            request.response.await().long("fence") ?: throw unavailable("the grant has no fence")
        } catch (e: ConclaveException) {
            if (e.code == "not_holder") return // The response was lost, and the grant ended before the repeat.
            val waitsLonger = e.code == "lock_timeout" && Clock.now() - sentAt > LONGEST_WAIT - 60_000
            if (e.retry != Retry.SAFE && !(waitsLonger && grant.waitLeft > 0)) throw e
            return delay(e.pauseMillis + backoff(1))
        }
        grant.fence = fence
        val isOldWait = request.hasWaited && (request.repeats > 0 || !core.lease.isRecent(sentAt))
        var isUnsure = isOldWait || core.replica.grants[grant.place] != fence
        // The response to an old request does not say how old the grant is.
        while (grant.granted.isActive && (isUnsure || !core.lease.covers(sentAt))) {
            sentAt = Clock.now()
            if (!grant.isValid(fence) { core.requests.persist(it) }) return
            isUnsure = false
        }
        if (grant.fence == null || isMissing(grant)) return
        core.lease.confirm(sentAt)
        grant.sessionsLost = core.sessionsLost
        grant.isHeld = grant.granted.complete(fence)
        grant.contested.complete()
        core.lease.check()
    }

    fun active() = grants.filter { it.isHeld && it.lost.isActive }

    fun loseAll(reason: String) = active().forEach { it.lose(reason) }

    /** A grant that ends before its caller has got it is forgotten, so that [acquire] asks again. */
    fun ended(place: Place, fence: Long, reason: String) {
        val grant = grants.find { it.place == place && it.fence == fence } ?: return
        if (grant.isHeld) grant.lose(reason) else grant.fence = null
    }

    fun replaced(rev: Long) {
        snapshotRev = rev
        active().filter(::isMissing).forEach { it.lose(GONE) }
    }

    /** A fence is the revision of its grant, so only a snapshot of that revision or a later one must have the lock. */
    private fun isMissing(grant: Grant) =
        (grant.fence ?: 0) <= snapshotRev && core.replica.grants[grant.place] != grant.fence
}

private suspend fun either(vararg jobs: Job) = select<Unit> { for (job in jobs) job.onJoin {} }
