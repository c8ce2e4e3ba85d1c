<?php
// One worker of PHP-FPM: each turn of the loop is a request with two transactions. The argument is the settings of programs.go.
$s = json_decode($argv[1]);
$dsn = 'mysql:dbname=shop;' . ($s->socket ? "host=localhost;unix_socket=$s->socket" : "host=$s->host;port=$s->port");
$options = [PDO::ATTR_ERRMODE => PDO::ERRMODE_EXCEPTION, PDO::ATTR_PERSISTENT => $s->pooled];
if ($s->tls) {
    $options += [PDO::MYSQL_ATTR_SSL_CIPHER => 'DEFAULT', PDO::MYSQL_ATTR_SSL_VERIFY_SERVER_CERT => false];
}

function report(string $id, string $outcome, string $error = ''): void
{
    echo json_encode(compact('id', 'outcome', 'error')), "\n";
}

function request(object $s, string $dsn, array $options, int $number): void
{
    $id = "$s->name-$number";
    $committing = false;
    try {
        $db = @new PDO($dsn, $s->user, $s->password, $options); // it warns of a persistent connection that it replaces
        foreach ($s->idle ? ['a'] : ['a', 'b'] as $part) {
            $id = "$s->name-$number$part";
            usleep(2000); // the application's own work
            $db->beginTransaction();
            $db->prepare('INSERT INTO orders VALUES (?)')->execute([$id]);
            $db->prepare('UPDATE counters SET n = n + 1 WHERE id = ?')->execute([$s->counter]);
            $committing = true;
            $db->commit();
            $committing = false;
            report($id, 'acknowledged');
        }
    } catch (PDOException $e) {
        $answered = intdiv($e->errorInfo[1] ?? 2000, 1000) != 2; // 2000 to 2999 are the client's own errors
        report($id, $committing && !$answered ? 'unknown' : 'failed', $e->getMessage());
    }
}

for ($number = 0; !$s->idle || fgets(STDIN); $number++) {
    request($s, $dsn, $options, $number);
    usleep(random_int(0, 2000 * $s->restMs));
}
