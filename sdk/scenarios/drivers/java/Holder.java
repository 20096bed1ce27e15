import conclave.BlockingLock;
import conclave.BlockingRoom;
import conclave.ConclaveException;
import conclave.LockLost;
import java.util.Collections;
import java.util.concurrent.TimeUnit;

/** The Java program of TestHolders, which describes what it does. */
public final class Holder {
    private static void say(String event) {
        System.out.println(event + " " + System.currentTimeMillis());
    }

    private static Void work(BlockingLock lock, String role) throws ConclaveException, InterruptedException {
        say("holds");
        if (role.equals("rival")) {
            lock.set("rival", lock.getFence());
            return null;
        }
        try {
            while (true) {
                write(lock);
                Thread.sleep(50);
            }
        } catch (InterruptedException e) {
            say("told");
        }
        if (write(lock)) {
            say("wrote");
        }
        return null;
    }

    /** A careless holder ignores errors. */
    private static boolean write(BlockingLock lock) throws InterruptedException {
        try {
            lock.add("holder", 1);
            return true;
        } catch (ConclaveException e) {
            return false;
        }
    }

    public static void main(String[] args) throws Exception {
        String token = System.getenv("TOKEN");
        try (BlockingRoom room = BlockingRoom.join(Collections.singletonList(args[0]), args[1], false, () -> token)) {
            room.withLock("job", 1, TimeUnit.HOURS, lock -> work(lock, args[2]));
            say("succeeded");
        } catch (LockLost e) {
            e.printStackTrace();
            say("failed");
        }
    }
}
