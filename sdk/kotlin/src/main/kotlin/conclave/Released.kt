package conclave

import kotlin.coroutines.Continuation
import kotlin.coroutines.intrinsics.startCoroutineUninterceptedOrReturn

// Programs that were compiled against 0.4.0 reach default arguments through static methods of ConclaveStore and
// ConclaveRoom. The compiler now generates those in the interfaces, so the classes' companions provide the old ones.

/** Returns the argument at this index, or its default if the caller's bit mask says that it was left out. */
internal fun <T> Int.argument(index: Int, given: T, default: T): T = if (this and (1 shl index) != 0) default else given

/** Calls a suspending function for a caller that has passed its continuation. */
internal fun Continuation<Unit>.call(function: suspend () -> Unit): Any? =
    function.startCoroutineUninterceptedOrReturn(this)
