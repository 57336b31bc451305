"""systemd as the service manager: a unit for each service, and a target for all of them."""

from __future__ import annotations

import re
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from steersman._base import atomic_file
from typing_extensions import override

from host.services import unapplied
from host.services.manager import ServiceManager
from host.services.program import Program, ProgramState, in_stop_order
from host.subprocesses import run

LOOP_RESTARTS = 3
LOOP_S = 10.0
UNITS = Path("/etc/systemd/system")
PREFIX, TARGET = "steersman-", "steersman.target"
# Not a service that runs, so without the prefix.
PODS = "steersman.service"

_TARGET = """\
[Unit]
Description=Steersman: a machine of a cluster

[Install]
WantedBy=multi-user.target
"""

# A killed service is started again at once, for ever.
_SERVICE = """\
[Unit]
Description=Steersman: {name}
PartOf={target}
After=network-online.target time-sync.target
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
ExecStart=:{command}
Restart=always
RestartSec=200ms
TimeoutStopSec={stop_wait_s}
Nice={niceness}
LimitNOFILE=1048576
RuntimeDirectory=steersman
RuntimeDirectoryMode=0700
RuntimeDirectoryPreserve=yes
TasksMax=infinity
{more}
[Install]
WantedBy={target}
"""
_MORE = {
    # Containers outlive the runtime, and are in cgroups of their own.
    "containerd": "KillMode=process\nDelegate=yes\n",
    # The watchdog of fenced pods outlives the agent.
    "nodeagent": "KillMode=process\n",
}


# It is stopped before the services that it is started after.
_PODS = """\
[Unit]
Description=Steersman: ends the pods before the computer shuts down
After={services}

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/true
ExecStop=/bin/sh -c 'test "$$(systemctl is-system-running)" != stopping || exec {announce}'
TimeoutStopSec=70

[Install]
WantedBy={target}
"""


class Systemd(ServiceManager):
    """Runs services as units `steersman-*.service`."""

    name = "systemd"

    def __init__(self, shutdown_file: Path, units: Path = UNITS, *, guard: Sequence[str] = ()) -> None:
        """Create it.

        Args:
            shutdown_file: file that tells the node agent to end the pods, because the computer shuts down.
            units: folder of the units.
            guard: a command that has to succeed before each start of a service.
        """
        self._shutdown_file = shutdown_file
        self._units = units
        self._guard = guard
        # A drop-in of all services: it restarts none, and stays if an earlier release rewrites the units.
        self._guard_file = units / f"{PREFIX}.service.d" / "data.conf"

    @override
    def apply(self, programs: Sequence[Program], *, log_level: str) -> list[str]:
        wanted = {f"{PREFIX}{each.name}.service": unit(each, log_level) for each in programs}
        known = {path.name: path.read_text() for path in self._units.glob(f"{PREFIX}*.service")}
        changed = [
            name for name, text in wanted.items() if known.get(name) != text or unapplied.is_marked(self._units / name)
        ]
        gone = sorted(known.keys() - wanted.keys())
        if gone:
            run("systemctl", "disable", "--now", *gone)
        self._delete(gone)
        self._write_guard()
        for name in changed:
            if name in known:
                unapplied.mark(self._units / name)
            atomic_file.write(self._units / name, wanted[name])
        atomic_file.write(self._units / TARGET, _TARGET)
        announce = f"{sys.executable} -m nodeagent.node.shutdown {self._shutdown_file}"
        pods = _PODS.format(services=" ".join(wanted), announce=announce, target=TARGET)
        atomic_file.write(self._units / PODS, pods)
        run("systemctl", "enable", "--quiet", "--no-reload", TARGET, PODS, *wanted)
        # New units are read without it. It reads all others again, which takes long on slow machines.
        if gone or "yes" in run("systemctl", "show", "--property=NeedDaemonReload", "--value", TARGET, PODS, *wanted):
            run("systemctl", "daemon-reload")
        stopped = [f"{PREFIX}{each.name}.service" for each in self.states() if not each.pid]
        started = [name for name in wanted if name in changed or name in stopped]
        # systemd would stop them all at once.
        running = [name for name in changed if name in known and name not in stopped]
        for service in in_stop_order(name.removeprefix(PREFIX).removesuffix(".service") for name in running):
            run("systemctl", "stop", f"{PREFIX}{service}.service")
        if started:
            run("systemctl", "restart", *started)
        unapplied.clear(*(self._units / name for name in changed))
        run("systemctl", "start", TARGET, PODS)
        return [name.removeprefix(PREFIX).removesuffix(".service") for name in (*gone, *started)]

    def _delete(self, names: Sequence[str]) -> None:
        for name in names:
            unapplied.clear(self._units / name)
            (self._units / name).unlink()

    def _write_guard(self) -> None:
        text = f"[Service]\nExecStartPre=:{' '.join(map(quote, self._guard))}\n"
        if self._guard and not (self._guard_file.exists() and self._guard_file.read_text() == text):
            atomic_file.make_directory(self._guard_file.parent, 0o755)
            atomic_file.write(self._guard_file, text)
            # systemd does not look for new directories of drop-ins by itself.
            run("systemctl", "daemon-reload")

    @override
    def restart(self, service: str) -> None:
        run("systemctl", "restart", f"{PREFIX}{service}.service")

    @override
    def states(self) -> list[ProgramState]:
        names = sorted(path.name for path in self._units.glob(f"{PREFIX}*.service"))
        if not names:
            return []
        properties = "Id,ActiveState,SubState,MainPID,NRestarts,ExecMainStartTimestamp"
        # --timestamp=unix needs systemd 251.
        shown = run("env", "TZ=UTC", "systemctl", "show", f"--property={properties}", *names)
        return [
            _state(dict(line.split("=", 1) for line in block.splitlines())) for block in shown.strip().split("\n\n")
        ]

    @override
    def last_words(self, service: str) -> str:
        lines = run("journalctl", "--unit", f"{PREFIX}{service}", "--lines=1", "--output=cat").splitlines()
        return lines[-1] if lines else ""

    @override
    def logs_command(self, service: str) -> str:
        return f"journalctl -u {PREFIX}{service}"

    @override
    def remove(self) -> None:
        names = [path.name for path in self._units.glob(f"{PREFIX}*.service")]
        names += [name for name in (TARGET, PODS) if (self._units / name).exists()]
        if names:
            run("systemctl", "disable", "--quiet", "--now", *names)
        self._delete(names)
        self._guard_file.unlink(missing_ok=True)
        with suppress(OSError):
            self._guard_file.parent.rmdir()
        if names:
            run("systemctl", "daemon-reload")
            run("systemctl", "reset-failed")


def unit(program: Program, log_level: str) -> str:
    """Return the unit of a service."""
    return _SERVICE.format(
        name=program.name,
        target=TARGET,
        command=" ".join(map(quote, program.words(log_level))),
        stop_wait_s=program.stop_wait_s,
        niceness=program.niceness,
        more=_MORE.get(program.name, "")
        + (f"EnvironmentFile=-{program.environment_file}\n".replace("%", "%%") if program.environment_file else "")
        + (f"OOMScoreAdjust={program.oom_score_adj}\n" if program.oom_score_adj else ""),
    )


def quote(word: str) -> str:
    """Quote a word of a command line. With `:` before the command, `$` has no meaning.

    Raises:
        ValueError: the word contains a line break, which would begin another setting.
    """
    if "\n" in word or "\r" in word:
        raise ValueError(f"{word!r} contains a line break")
    text = word.replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%")
    return f'"{text}"'


def _state(shown: dict[str, str]) -> ProgramState:
    pid = int(shown.get("MainPID") or 0)
    started = re.search(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", shown.get("ExecMainStartTimestamp", ""))
    since = datetime.fromisoformat(f"{started[0]}Z").timestamp() if started else 0.0
    # A service in a crash loop has a process most of the time.
    is_looping = int(shown.get("NRestarts") or 0) >= LOOP_RESTARTS and time.time() - since < LOOP_S
    return ProgramState(
        name=shown["Id"].removeprefix(PREFIX).removesuffix(".service"),
        state=shown["SubState"],
        pid=pid,
        since=since,
        is_failing=is_looping or (not pid and shown["ActiveState"] in ("activating", "failed")),
    )
