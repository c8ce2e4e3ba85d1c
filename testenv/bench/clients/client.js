// A pool of mysql2 with as many loops as connections. The argument is the settings of programs.go.
const mysql = require('mysql2/promise');
const readline = require('readline');
const { setTimeout: sleep } = require('timers/promises');

const s = JSON.parse(process.argv[1]);
const pool = mysql.createPool({
  host: s.host, port: s.port, user: s.user, password: s.password, database: 'shop', connectionLimit: s.connections,
  ssl: s.tls ? { rejectUnauthorized: false } : undefined,
});
const report = (id, outcome, error) => process.stdout.write(JSON.stringify({ id, outcome, error }) + '\n');

// It returns the connection, if it got one, for the caller to give back.
async function transaction(id) {
  let db;
  let committing = false;
  try {
    db = await pool.getConnection();
    await db.beginTransaction();
    await db.execute('INSERT INTO orders VALUES (?)', [id]);
    await db.query('UPDATE counters SET n = n + 1 WHERE id = ?', [s.counter]);
    committing = true;
    await db.commit();
    report(id, 'acknowledged');
  } catch (e) {
    report(id, committing && !e.sqlState ? 'unknown' : 'failed', e.message); // only the server's errors have an SQL state
    await db?.rollback().catch(() => {});
  }
  return db;
}

async function loop(name) {
  for (let number = 0; ; number++) {
    (await transaction(`${name}-${number}`))?.release();
    if (s.restMs > 0) await sleep(Math.random() * 2 * s.restMs);
  }
}

async function idle() {
  let number = 0;
  for await (const _ of readline.createInterface({ input: process.stdin })) {
    const borrowed = [];
    for (let i = 0; i < s.connections; i++) borrowed.push(await transaction(`${s.name}-${number++}`));
    for (const db of borrowed) db?.release();
  }
  process.exit();
}

if (s.idle) idle();
else for (let i = 0; i < s.connections; i++) loop(`${s.name}-${i}`);
