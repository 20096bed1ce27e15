package conclave

/**
 * A monotonic clock in milliseconds that also counts the time during which the device sleeps. `System.nanoTime` stands
 * still then, so a forward jump of the wall clock is taken for sleep. At worst, that gives up a lock too early.
 */
internal object Clock {
    private val start = System.nanoTime()
    private var offset = System.currentTimeMillis()
    private var slept = 0L

    @Synchronized
    fun now(): Long {
        val awake = (System.nanoTime() - start) / 1_000_000
        val jump = System.currentTimeMillis() - awake - offset
        // Small jumps are only the time between the two readings.
        if (jump > 500) slept += jump
        offset += jump
        return awake + slept
    }
}
