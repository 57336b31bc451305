"""Requests through the ingress beside the same nginx with a fixed configuration, in short turns."""

from __future__ import annotations

import asyncio
import json
import re
import shutil
import statistics
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from steersman.clock import RealClock

from addons.ingress.engine import Engine
from addons.ingress.nginx_config import EngineSettings
from addons.ingress.routing.routing_table import compile_table
from tests.bench.figures import Figure
from tests.store.process import free_port
from tests.support.ingress.objects import ingress

TURNS, TURN_S, CONNECTIONS, INGRESSES = 15, 1, 32, 1000
_PLAIN = """
daemon off; worker_processes 1; pid {folder}/pid; error_log stderr error;
events {{ worker_connections 4096; }}
http {{
  access_log off; keepalive_requests 1000000;
  client_body_temp_path {folder}/a; proxy_temp_path {folder}/b; fastcgi_temp_path {folder}/c;
  uwsgi_temp_path {folder}/d; scgi_temp_path {folder}/e;
  {content}
}}
"""
_SERVER = 'server {{ listen 127.0.0.1:{port}; location / {{ return 200 "hello"; }} }}'
_PROXY = """
  upstream pod {{ server 127.0.0.1:{pod}; keepalive 256; keepalive_requests 1000000; }}
  server {{
    listen 127.0.0.1:{port};
    location / {{
      proxy_pass http://pod; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_buffering off;
      {headers}
    }}
  }}
"""
# The headers by which an ingress describes a request to the pods.
_HEADERS = """
  proxy_set_header Host $host; proxy_set_header X-Real-IP $remote_addr; proxy_set_header X-Forwarded-For $remote_addr;
  proxy_set_header X-Forwarded-Host $host; proxy_set_header X-Forwarded-Port $server_port;
  proxy_set_header X-Forwarded-Proto $scheme;
"""


@contextmanager
def _nginx(folder: Path, content: str) -> Iterator[None]:
    folder.mkdir()
    (folder / "nginx.conf").write_text(_PLAIN.format(folder=folder, content=content))
    words = [shutil.which("nginx") or "/usr/sbin/nginx", "-c", str(folder / "nginx.conf"), "-p", str(folder)]
    # Like the ingress, in a session of its own: the kernel shares the time among sessions.
    process = subprocess.Popen(words, start_new_session=True)
    try:
        yield
    finally:
        process.terminate()
        process.wait(10)


def _cpu_s(pid_file: Path) -> float:
    """Return the CPU time of an nginx' worker."""
    main = pid_file.read_text().strip()
    [worker] = Path(f"/proc/{main}/task/{main}/children").read_text().split()
    return int(Path(f"/proc/{worker}/schedstat").read_text().split()[0]) / 1e9


def _measure(port: int, pid_file: Path) -> tuple[float, float]:
    """Return the requests per second that a port answers, and the CPU time of one in microseconds."""
    before = _cpu_s(pid_file)
    rate = _rate(port)
    return rate, (_cpu_s(pid_file) - before) / (rate * TURN_S) * 1e6


def _rate(port: int) -> float:
    url, host = f"http://127.0.0.1:{port}/", f"Host: h{INGRESSES // 2}.example.com"
    words = ["wrk", "-t1", f"-c{CONNECTIONS}", f"-d{TURN_S}s", "-H", host, url]
    found = subprocess.run(words, check=True, capture_output=True, text=True).stdout
    if "Non-2xx" in found or "Socket errors" in found:
        raise RuntimeError(found)
    rate = re.search(r"Requests/sec:\s+([\d.]+)", found)
    assert rate is not None
    return float(rate[1])


async def _measured(folder: Path) -> list[Figure]:
    pod, plain, telling = free_port(), free_port(), free_port()
    settings = EngineSettings(folder / "ingress", free_port(), free_port(), workers=1)
    engine = Engine(settings, RealClock())
    running = asyncio.create_task(engine.run())
    table = compile_table([ingress(f"s{number}", "/", host=f"h{number}.example.com") for number in range(INGRESSES)])
    backends = {f"backend {each}": f"127.0.0.1:{pod}" for each in table.backends}
    try:
        with (
            _nginx(folder / "pod", _SERVER.format(port=pod)),
            _nginx(folder / "plain", _PROXY.format(port=plain, pod=pod, headers="")),
            _nginx(folder / "telling", _PROXY.format(port=telling, pod=pod, headers=_HEADERS)),
        ):
            await engine.give({"routes": json.dumps(table.as_data()), **backends})
            ours, theirs, tellings = [], [], []
            for _ in range(TURNS):
                theirs.append(await asyncio.to_thread(_measure, plain, folder / "plain" / "pid"))
                tellings.append(await asyncio.to_thread(_measure, telling, folder / "telling" / "pid"))
                ours.append(await asyncio.to_thread(_measure, settings.http_port, settings.folder / "nginx.pid"))
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)

    def beside(peers: list[tuple[float, float]]) -> tuple[float, float]:
        """Return the medians of the ratios: of requests per second, and of requests in the same CPU time."""
        pairs = list(zip(ours, peers, strict=True))
        return (
            statistics.median(one / other for (one, _), (other, _) in pairs),
            statistics.median(other / one for (_, one), (_, other) in pairs),
        )

    (rates, costs), (telling_rates, telling_costs) = beside(theirs), beside(tellings)
    return [
        Figure(
            f"requests through the ingress, {INGRESSES} Ingresses", statistics.median(rate for rate, _ in ours), "/s"
        ),
        Figure("requests through plain nginx", statistics.median(rate for rate, _ in theirs), "/s"),
        Figure("ingress beside plain nginx", rates, "x", ">= 0.85"),
        Figure("ingress beside plain nginx with the same headers for the pod", telling_rates, "x", ">= 0.85"),
        Figure("CPU time for a request, ingress", statistics.median(cost for _, cost in ours), "µs"),
        Figure("CPU time for a request, plain nginx", statistics.median(cost for _, cost in theirs), "µs"),
        # Other programs on the computer disturb this one least.
        Figure("requests in the same CPU time, beside plain nginx", costs, "x", ">= 0.85"),
        Figure("requests in the same CPU time, beside plain nginx with these headers", telling_costs, "x", ">= 0.85"),
    ]


def run() -> list[Figure]:
    """Measures; takes about half a minute."""
    with tempfile.TemporaryDirectory() as name:
        # nginx' processes need the right to enter it.
        Path(name).chmod(0o711)
        return asyncio.run(_measured(Path(name)))
