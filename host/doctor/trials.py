"""The checks that do what the services will do: import their modules, and start a container."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from host.doctor.finding import Finding
from host.errors import ClusterError
from host.runtime import containerd, drop_ins, snapshotter, trial

# The libraries of the services that have machine code. The rest runs on any machine, and takes seconds to import.
NODE_MODULES = ("cryptography.x509", "google.protobuf.any_pb2", "grpc", "orjson", "re2", "uvloop", "yaml", "zstandard")
CONTROL_MODULES = (*NODE_MODULES, "cel_expr_python.cel", "jsonschema_rs", "numpy")
IMPORT_TIMEOUT_S = 1200.0
_IMPORT = """
import gc, os, sys
gc.disable()
for name in sys.argv[1:]:
    print(name, flush=True)
    __import__(name)
os._exit(0)
"""
_CPU_REMEDY = "give a virtual machine the CPU model host or x86-64-v2, or install the locked versions with ./install.sh"


def check_imports(modules: Sequence[str]) -> Finding:
    """Import modules in another process, which an instruction that the CPU lacks would kill."""
    name = "Python modules"
    command = [sys.executable, "-c", _IMPORT, *modules]
    try:
        done = subprocess.run(command, capture_output=True, text=True, cwd="/", timeout=IMPORT_TIMEOUT_S, check=False)
    except subprocess.TimeoutExpired:
        return Finding(name, failures=[f"a Python that imports the services within {IMPORT_TIMEOUT_S:g} s; see dmesg"])
    if done.returncode == 0:
        return Finding(name, "the libraries of the services can be imported")
    module = done.stdout.strip().rpartition("\n")[2]
    reason = signal.strsignal(-done.returncode) if done.returncode < 0 else done.stderr.strip().rpartition("\n")[2]
    if done.returncode == -signal.SIGILL or "baseline optimizations" in done.stderr:
        return Finding(name, failures=[f"a CPU that runs the Python module {module} ({reason}); {_CPU_REMEDY}"])
    remedy = f"delete {sys.prefix}, and install Steersman again"
    if sys.prefix == sys.base_prefix:
        remedy = "install Steersman with ./install.sh"
    return Finding(name, failures=[f"a working Python module {module} ({reason}); {remedy}"])


def check_container(home: Path) -> Finding:
    """Start a hardened container as the node with this directory would."""
    name = "containers"
    try:
        values = containerd.planned_values(home, drop_ins.read())
    except (ClusterError, OSError) as error:
        return Finding(name, failures=[f"a usable configuration of containerd: {error}"])
    parts = f"{values[trial.DEFAULT_RUNTIME]} and the snapshotter {values[trial.SNAPSHOTTER]}"
    try:
        containerd.try_container(values)
    except (ClusterError, OSError) as error:
        return Finding(name, failures=[f"a container that starts: {error}"])
    except trial.TrialFailed as error:
        remedy = f"see dmesg; a drop-in in {drop_ins.DIRECTORY} can set another default_runtime_name or snapshotter"
        return Finding(name, failures=[f"a hardened container that works with {parts} in {home} ({error}); {remedy}"])
    if values[trial.SNAPSHOTTER] == snapshotter.NATIVE:
        cost = "each container gets a full copy of its image, which takes time and space"
        return Finding(name, warnings=[f"they run with {parts}: {cost}; overlayfs needs {home} on ext4, XFS or Btrfs"])
    return Finding(name, f"a hardened one runs with {parts}")
