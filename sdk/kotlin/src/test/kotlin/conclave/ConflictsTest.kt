package conclave

import org.junit.jupiter.api.Assertions.assertFalse
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import kotlin.time.Duration.Companion.seconds

class ConflictsTest {
    @Test
    fun `the first conflict gets another run, however slow the function was`() {
        assertFalse(isOutOfAttempts(conflicts = 1, ageMillis = 60_000, timeout = 10.seconds))
        assertTrue(isOutOfAttempts(conflicts = 2, ageMillis = 8_000, timeout = 10.seconds))
    }
}
