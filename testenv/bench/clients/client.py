# An engine of SQLAlchemy with pool_pre_ping, and as many loops as connections. The argument is the settings of programs.go.
import itertools
import json
import logging
import os
import random
import sys
import threading
import time
import types

import sqlalchemy

# The pool logs a failed rollback of a connection that is returned, and replaces it. The application gets no error.
logging.getLogger("sqlalchemy.pool").setLevel(logging.CRITICAL)
s = types.SimpleNamespace(**json.loads(sys.argv[1]))
engine = sqlalchemy.create_engine(
    f"mysql+pymysql://{s.user}:{s.password}@{s.host}:{s.port}/shop", future=True, pool_pre_ping=True, pool_size=s.connections,
    connect_args={"ssl": {"check_hostname": False}} if s.tls else {"ssl_disabled": True})
insert = sqlalchemy.text("INSERT INTO orders VALUES (:id)")
update = sqlalchemy.text("UPDATE counters SET n = n + 1 WHERE id = :id")


def report(id, outcome, error=""):
    os.write(1, (json.dumps({"id": id, "outcome": outcome, "error": error}) + "\n").encode())


def transaction(id):
    """Returns the connection, if it got one, for the caller to give back."""
    db, committing = None, False
    try:
        db = engine.connect()
        db.execute(insert, {"id": id})
        db.execute(update, {"id": s.counter})
        committing = True
        db.commit()
        report(id, "acknowledged")
    except sqlalchemy.exc.DBAPIError as e:
        code = e.orig.args[0] if e.orig.args else 0
        answered = isinstance(code, int) and code >= 1000 and code // 1000 != 2  # 2000 to 2999 are the client's own errors
        report(id, "unknown" if committing and not answered else "failed", str(e.orig))
    return db


def release(db):
    try:
        if db is not None:
            db.close()
    except sqlalchemy.exc.DBAPIError:
        pass  # the rollback of a transaction whose error is counted


def loop(name):
    for number in itertools.count():
        release(transaction(f"{name}-{number}"))
        time.sleep(random.uniform(0, 2 * s.restMs / 1000))


def end(failure):
    sys.excepthook(failure.exc_type, failure.exc_value, failure.exc_traceback)
    os._exit(1)


if s.idle:
    for number, _ in enumerate(sys.stdin):
        for db in [transaction(f"{s.name}-{i}-{number}") for i in range(s.connections)]:
            release(db)
else:
    threading.excepthook = end
    for i in range(s.connections):
        threading.Thread(target=loop, args=[f"{s.name}-{i}"]).start()
