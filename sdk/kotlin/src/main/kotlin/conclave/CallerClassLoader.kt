package conclave

/**
 * The context class loader of the thread that creates this object. The pool's threads have the client's own, with which
 * a framework such as Spring does not find the application's classes.
 */
internal class CallerClassLoader {
    private val loader: ClassLoader? = Thread.currentThread().contextClassLoader

    /** Runs a callback of the application with that loader. */
    fun <T> lendTo(callback: () -> T): T {
        val thread = Thread.currentThread()
        val own = thread.contextClassLoader
        thread.contextClassLoader = loader
        try {
            return callback()
        } finally {
            thread.contextClassLoader = own
        }
    }
}
