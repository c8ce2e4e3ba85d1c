<?php
// A client that treats errors as WordPress's wpdb does: after error 2006 it connects again and repeats the statement once, and after any
// other it carries on. Each statement commits by itself. The argument is the settings of programs.go.
$s = json_decode($argv[1]);
mysqli_report(MYSQLI_REPORT_OFF);

function report(string $id, string $outcome, string $error = ''): void
{
    echo json_encode(compact('id', 'outcome', 'error')), "\n";
}

function connect(object $s): ?mysqli
{
    $db = mysqli_init();
    $flags = $s->tls ? MYSQLI_CLIENT_SSL | MYSQLI_CLIENT_SSL_DONT_VERIFY_SERVER_CERT : 0;
    return @$db->real_connect($s->host, $s->user, $s->password, 'shop', $s->port, null, $flags) ? $db : null;
}

// write returns false when there is no connection to be had. That ends a request with an error page.
function write(object $s, ?mysqli &$db, string $id): bool
{
    if (!$db ??= connect($s)) {
        report($id, 'failed', mysqli_connect_error());
        return false;
    }
    $statement = "INSERT INTO posts (id) VALUES ('$id')";
    if (!@$db->query($statement) && $db->errno == 2006) {
        for ($tries = 1; !($db = connect($s)) && $tries < 5; $tries++) {
            sleep(1);
        }
        if (!$db) {
            report($id, 'unknown', mysqli_connect_error());
            return false;
        }
        @$db->query($statement);
    }
    report($id, $db->errno ? 'ignored' : 'acknowledged', $db->errno ? "$db->errno $db->error" : '');
    return true;
}

$db = null;
for ($number = 0; !$s->idle || fgets(STDIN); $number++) {
    foreach ($s->idle ? ['a'] : ['a', 'b'] as $part) {
        usleep(2000); // the application's own work
        if (!write($s, $db, "$s->name-$number$part")) {
            break;
        }
    }
    if (!$s->pooled) {
        $db = null;
    }
    usleep(random_int(0, 2000 * $s->restMs));
}
