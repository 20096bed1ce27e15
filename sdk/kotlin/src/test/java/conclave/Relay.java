package conclave;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicLong;

/** Passes connections on to a node, and can cut them. */
final class Relay implements Closeable {
    /** The number of bytes that the clients have received. */
    final AtomicLong received = new AtomicLong();

    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
    private final List<Socket> sockets = new ArrayList<>();
    private boolean isCut;

    Relay(String server, ExecutorService threads) throws IOException {
        URI node = URI.create(server);
        threads.submit(() -> {
            while (true) {
                Socket client = listener.accept();
                Socket upstream = new Socket(node.getHost(), node.getPort());
                add(client, upstream);
                threads.submit(() -> copy(client, upstream, new AtomicLong()));
                threads.submit(() -> copy(upstream, client, received));
            }
        });
    }

    String url() {
        return "http://127.0.0.1:" + listener.getLocalPort();
    }

    /** While the relay is cut, it closes all connections, including new ones. */
    synchronized void setCut(boolean cut) throws IOException {
        isCut = cut;
        if (cut) {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    private synchronized void add(Socket client, Socket upstream) throws IOException {
        sockets.add(client);
        sockets.add(upstream);
        setCut(isCut);
    }

    private static Void copy(Socket from, Socket to, AtomicLong count) throws IOException {
        try {
            byte[] buffer = new byte[8192];
            for (int n = from.getInputStream().read(buffer); n >= 0; n = from.getInputStream().read(buffer)) {
                count.addAndGet(n);
                to.getOutputStream().write(buffer, 0, n);
            }
            return null;
        } finally {
            to.close();
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        setCut(true);
    }
}
