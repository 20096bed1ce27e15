package conclave

private const val SNAPSHOT_AFTER = 2
private const val GIVE_UP_AFTER = 5
private const val FORGET_AFTER = 60_000L

/** Ends a socket whose frame is too large or malformed. */
internal class UnreadableFrame(message: String, cause: Throwable? = null) :
    ConclaveException("unavailable", message, Retry.SAFE, cause = cause)

/** Counts the unreadable frames since the local copy has last advanced. A resume may bring the same frame again. */
internal class UnreadableFrames(private val replica: Replica) {
    private var count = 0
    private var at = 0L
    private var rev: Long? = null

    /** Counts one more, and reports whether another attempt may get past it. */
    fun mayPass(): Boolean {
        val isStuck = (replica.rev == null || replica.rev == rev) && Clock.now() < at + FORGET_AFTER
        count = if (isStuck) count + 1 else 1
        rev = replica.rev
        at = Clock.now()
        if (count >= SNAPSHOT_AFTER) replica.reset()
        return count < GIVE_UP_AFTER
    }
}
