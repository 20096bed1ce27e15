package jobs;

import com.auth0.jwt.JWT;
import com.auth0.jwt.algorithms.Algorithm;
import conclave.AcquiredLock;
import conclave.BlockingRoom;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** Runs the README's scheduled job until it has been done today, and then shuts down as Spring does. */
@SpringBootApplication
@EnableScheduling
public class App {
    private AcquiredLock rival;
    private int ticks;

    /** The README's job waits for its lock until this one has run three times beside it. */
    @Scheduled(cron = "* * * * * *")
    void otherJob() throws Exception {
        if (++ticks == 3) rival.release();
    }

    @Bean
    BlockingRoom room() throws Exception {
        var room = BlockingRoom.join(List.of(System.getenv("CONCLAVE_SERVER")), "jobs", true, () -> JWT.create()
            .withKeyId("app").withSubject("backend").withClaim("role", "server").withClaim("room", "jobs")
            .withIssuedAt(Instant.now()).withExpiresAt(Instant.now().plusSeconds(600))
            .sign(Algorithm.HMAC256(System.getenv("CONCLAVE_SECRET"))));
        rival = room.acquire("report", 1, TimeUnit.MINUTES);
        return room;
    }

    public static void main(String[] args) throws Exception {
        try (var app = SpringApplication.run(App.class, "--spring.main.banner-mode=off", "--logging.level.root=off")) {
            while (app.getBean(BlockingRoom.class).get("report") == null) {
                Thread.sleep(100);
            }
            app.getBean(DailyReport.class).run();
            System.out.println("Done");
        }
    }
}
