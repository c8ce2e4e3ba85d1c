// A pool of HikariCP with its default settings over MariaDB Connector/J. The argument is the settings of programs.go.
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

public class Client {
    static final Map<String, String> s = new HashMap<>();
    static final HikariDataSource pool = new HikariDataSource();

    public static void main(String[] args) {
        // Java has no reader of JSON, and the settings are flat.
        Pattern.compile("\"(\\w+)\":\"?([^\",}]*)").matcher(args[0]).results().forEach(m -> s.put(m.group(1), m.group(2)));
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            System.exit(1);
        });
        // Without TLS, the first login at a new master needs its RSA key.
        String login = Boolean.parseBoolean(s.get("tls")) ? "useSsl=true&trustServerCertificate=true" : "allowPublicKeyRetrieval=true";
        pool.setJdbcUrl("jdbc:mariadb://" + s.get("host") + ":" + s.get("port") + "/shop?" + login);
        pool.setUsername(s.get("user"));
        pool.setPassword(s.get("password"));
        int connections = Integer.parseInt(s.get("connections"));
        if (Boolean.parseBoolean(s.get("idle"))) {
            idle(connections);
            return;
        }
        for (int i = 0; i < connections; i++) {
            String name = s.get("name") + "-" + i;
            new Thread(() -> loop(name)).start();
        }
    }

    static void loop(String name) {
        for (int number = 0; ; number++) {
            release(transaction(name + "-" + number));
            LockSupport.parkNanos((long) (Math.random() * 2e6 * Long.parseLong(s.get("restMs"))));
        }
    }

    static void idle(int connections) {
        Scanner calls = new Scanner(System.in);
        for (int number = 0; calls.hasNextLine(); number++) {
            calls.nextLine();
            List<Connection> borrowed = new ArrayList<>();
            for (int i = 0; i < connections; i++) {
                borrowed.add(transaction(s.get("name") + "-" + i + "-" + number));
            }
            borrowed.forEach(Client::release);
        }
    }

    // Returns the connection, if it got one, for the caller to give back.
    static Connection transaction(String id) {
        Connection db = null;
        boolean committing = false;
        try {
            db = pool.getConnection();
            db.setAutoCommit(false);
            execute(db, "INSERT INTO orders VALUES (?)", id);
            execute(db, "UPDATE counters SET n = n + 1 WHERE id = ?", Integer.valueOf(s.get("counter")));
            committing = true;
            db.commit();
            report(id, "acknowledged", "");
        } catch (SQLException e) {
            report(id, committing && e.getErrorCode() <= 0 ? "unknown" : "failed", e.toString()); // only the server's errors have a code
        }
        return db;
    }

    static void execute(Connection db, String sql, Object value) throws SQLException {
        try (PreparedStatement statement = db.prepareStatement(sql)) {
            statement.setObject(1, value);
            statement.executeUpdate();
        }
    }

    static void release(Connection db) {
        try {
            if (db != null) {
                db.close();
            }
        } catch (SQLException e) {
            // The pool could not reset the connection. The transaction's outcome is reported already.
        }
    }

    static void report(String id, String outcome, String error) {
        String text = error.replaceAll("[\"\\\\\\p{Cntrl}]", " ");
        System.out.println("{\"id\":\"" + id + "\",\"outcome\":\"" + outcome + "\",\"error\":\"" + text + "\"}");
        if (System.out.checkError()) {
            System.exit(1);
        }
    }
}
