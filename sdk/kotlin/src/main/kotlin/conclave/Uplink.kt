package conclave

/** In characters a millisecond. */
private const val SLOWEST = 8L
private const val FASTEST = 128L

/** How fast requests reach the server. A ping waits behind them, so a thin link must not be taken for a dead one. */
internal class Uplink {
    private var rate = SLOWEST

    /** How long a request with several writes may be: what the link carries in two seconds. */
    val frameLength: Long get() = 2_000 * rate

    fun measure(length: Int, took: Long) {
        rate = (length / maxOf(took, 1)).coerceIn(SLOWEST, FASTEST)
    }

    /** Returns how many milliseconds to allow for so many characters, even if the link has become half as fast. */
    fun timeFor(length: Int): Long = minOf(30_000, length / maxOf(SLOWEST, rate / 2))
}
