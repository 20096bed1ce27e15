package conclave

import kotlinx.coroutines.Job
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.SharedFlow
import java.util.concurrent.Future

/** Returns the result of the work under a lock, unless it stands for work that would go on without the lock. */
internal fun <T> checkFinished(key: String, result: T): T {
    val kind = when {
        result is Flow<*> && result !is SharedFlow<*> -> "Flow"
        result is Job && !result.isCompleted -> "Job"
        result is Future<*> && !result.isDone -> "Future"
        else -> return result
    }
    throw badRequest("the returned $kind would run without the lock \"$key\"; collect or await it before you return")
}
