"""Writes to a PostgreSQL behind the Service `db`, and checks that faults lose none."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

from tests.e2e.cluster import Done, World
from tests.support.eventually import eventually_sync

# A server whose power is cut closes no connection.
_GIVE_UP = "keepalives_idle=2 keepalives_interval=2 keepalives_count=3 tcp_user_timeout=8000"


class Writer:
    """Inserts one row after the other, and remembers those that the database has committed."""

    def __init__(self, cluster: World, run: Callable[..., Done]) -> None:
        """Write with `psql`, which `run` starts on a machine that reaches Services."""
        self._run = run
        self._address = cluster.json("service", "db")["spec"]["clusterIP"]
        self.committed: list[int] = []
        self._next = 0

    def ask(self, statement: str) -> str | None:
        """Run a statement; return its output, or None if it failed."""
        connection = f"host={self._address} user=app dbname=postgres connect_timeout=2 {_GIVE_UP}"
        command = ("psql", connection, "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "-c", statement)
        done = self._run(*command)
        return done.out if done.code == 0 else None

    def write(self) -> bool:
        """Insert a row; return whether it is committed."""
        self._next += 1
        if self.ask(f"insert into rows values ({self._next})") is None:
            return False
        self.committed.append(self._next)
        return True

    @contextmanager
    def busy(self) -> Iterator[None]:
        """Write all the time."""
        stop = threading.Event()

        def write() -> None:
            while not stop.is_set():
                self.write()

        thread = threading.Thread(target=write)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()


def check_rows(writer: Writer, faults: Iterable[tuple[str, Callable[[], None]]], within_s: float) -> None:
    """Write during each fault, and find all committed rows after it."""
    eventually_sync(lambda: writer.ask("create table if not exists rows (number int)") is not None, within_s)
    for name, inject in faults:
        with writer.busy():
            before = len(writer.committed)
            eventually_sync(lambda before=before: len(writer.committed) > before + 20, within_s)
            inject()
            after = len(writer.committed)
            eventually_sync(lambda after=after: len(writer.committed) > after + 20, within_s)
        found = {int(line) for line in (writer.ask("select number from rows") or "").split()}
        lost = [number for number in writer.committed if number not in found]
        assert not lost, f"{name}: {len(lost)} of {len(writer.committed)} committed rows are lost"
        print(f"{name}: {len(writer.committed)} committed rows, all there")
