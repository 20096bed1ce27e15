package conclave

import kotlinx.coroutines.CoroutineDispatcher
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.ExperimentalCoroutinesApi
import kotlinx.coroutines.asCoroutineDispatcher
import java.util.concurrent.ScheduledExecutorService
import java.util.concurrent.ScheduledFuture
import java.util.concurrent.ScheduledThreadPoolExecutor
import java.util.concurrent.TimeUnit
import kotlin.coroutines.EmptyCoroutineContext
import kotlin.coroutines.intrinsics.COROUTINE_SUSPENDED
import kotlin.coroutines.intrinsics.intercepted
import kotlin.coroutines.intrinsics.suspendCoroutineUninterceptedOrReturn
import kotlin.coroutines.resume

private val isInRoom = ThreadLocal<Boolean>()

/**
 * Gives each task a thread at once. The application can occupy all 64 threads of `Dispatchers.IO` with code that waits
 * for this client, but that limit does not apply to a view. A room runs one token function and one transform at a time,
 * and every other task belongs to a call or a handle, so the application bounds the number of threads.
 */
@OptIn(ExperimentalCoroutinesApi::class)
internal val unlimitedThreads: CoroutineDispatcher = Dispatchers.IO.limitedParallelism(Int.MAX_VALUE)

/** The default timer thread also runs the application's code, after a `delay` in a caller without a dispatcher. */
private val timers = ScheduledThreadPoolExecutor(1) { Thread(it, "conclave timers").apply { isDaemon = true } }.apply {
    removeOnCancelPolicy = true
    setKeepAliveTime(1, TimeUnit.MINUTES)
    allowCoreThreadTimeOut(true)
}

/** Returns a dispatcher that runs the coroutines of one room, one at a time. */
internal fun roomDispatcher(): CoroutineDispatcher = RoomExecutor().asCoroutineDispatcher()

/** Overrides the two functions that a dispatcher calls. */
private class RoomExecutor : ScheduledExecutorService by timers {
    @OptIn(ExperimentalCoroutinesApi::class)
    private val threads = Dispatchers.IO.limitedParallelism(1)

    override fun execute(task: Runnable) = threads.dispatch(EmptyCoroutineContext) {
        isInRoom.set(true)
        try {
            task.run()
        } finally {
            isInRoom.remove()
        }
    }

    override fun schedule(task: Runnable, delay: Long, unit: TimeUnit): ScheduledFuture<*> =
        timers.schedule(Runnable { execute(task) }, delay, unit)
}

/**
 * Moves the caller to another thread if it is on a room's. A caller without a dispatcher, such as `suspend fun main`,
 * continues on the thread that resumes it. If it blocked there, the room could not even notice that a lock is lost.
 */
internal suspend fun leaveRoomThread() {
    if (isInRoom.get() != true) return
    return suspendCoroutineUninterceptedOrReturn { caller ->
        unlimitedThreads.dispatch(EmptyCoroutineContext) { caller.intercepted().resume(Unit) }
        COROUTINE_SUSPENDED
    }
}
