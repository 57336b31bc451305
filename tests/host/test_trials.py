"""The checks that try what the services will do, and the choices that depend on the machine."""

import os
import sys

import pytest

from host.doctor import trials
from host.runtime import containerd, snapshotter
from host.services.preload import SERVICES
from host.subprocesses import run
from tests.host.computers import ROOT

LIST_NATIVE = """
import sys
for name in sys.argv[1:]:
    __import__(name)
files = {name: getattr(module, "__file__", None) or "" for name, module in list(sys.modules.items())}
print(*(name.split(".")[0] for name, file in files.items() if "site-packages" in file and file.endswith(".so")))
"""


def install(directory, monkeypatch, name, script):
    (directory / name).write_text(f"#!/bin/sh\n{script}\n")
    (directory / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{directory}:{os.environ['PATH']}")


def test_every_library_with_machine_code_that_a_service_imports_is_tried():
    imported = run(sys.executable, "-c", LIST_NATIVE, *SERVICES.values()).split()
    assert "numpy" in imported
    # structlog imports greenlet if a tool of the developers has brought it.
    assert set(imported) - {"greenlet"} <= set(run(sys.executable, "-c", LIST_NATIVE, *trials.CONTROL_MODULES).split())


@pytest.mark.parametrize(
    ("code", "failure"),
    [
        ("import os; os.kill(os.getpid(), 4)", "a CPU that runs the Python module numpy (Illegal instruction); give"),
        ("raise ImportError('no libz')", "a working Python module numpy (ImportError: no libz); "),
    ],
)
def test_a_library_that_cannot_be_imported_is_named(tmp_path, monkeypatch, code, failure):
    (tmp_path / "numpy.py").write_text(code)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    assert trials.check_imports(["json", "numpy", "re"]).failures[0].startswith(failure)


@pytest.mark.root
def test_the_trial_of_a_container_leaves_nothing_and_names_a_runtime_that_fails(tmp_path, monkeypatch):
    # As in a login session.
    monkeypatch.setenv("XDG_RUNTIME_DIR", "/run/user/0")
    assert not trials.check_container(tmp_path / "data").failures
    assert not list(tmp_path.iterdir())
    for name in ("runc", "crun"):
        install(tmp_path, monkeypatch, name, "exit 1")
    assert "a hardened container that works with" in trials.check_container(tmp_path / "data").failures[0]


@pytest.mark.parametrize(("switch", "version", "chosen"), [("Y", "1.21", "runc"), ("N", "1.21", "crun")])
def test_a_crun_that_stacks_profiles_is_not_used_with_apparmor(tmp_path, monkeypatch, switch, version, chosen):
    install(tmp_path, monkeypatch, "crun", f"echo crun version {version}")
    (tmp_path / "enabled").write_text(f"{switch}\n")
    assert containerd.oci_runtime(has_own_cgroup_mounts=True, apparmor=tmp_path / "enabled") == chosen


@pytest.mark.parametrize("name", ["native", "overlayfs"])
def test_a_node_keeps_the_snapshotter_that_has_its_images(tmp_path, name):
    directory = tmp_path / "containerd" / f"io.containerd.snapshotter.v1.{name}"
    (directory / "snapshots" / "1").mkdir(parents=True)
    assert snapshotter.choose(tmp_path) == name


@pytest.mark.root
def test_catatonit_is_found_where_fedora_has_it(tmp_path):
    script = f"""
    cp /usr/bin/catatonit {tmp_path}
    mount -t tmpfs tmpfs /usr/libexec
    install -D {tmp_path}/catatonit /usr/libexec/catatonit/catatonit
    mount --bind /dev/null /usr/bin/catatonit
    . {ROOT}/host/system_packages.sh
    is_provided catatonit
    {sys.executable} -m host.runtime.images --output {tmp_path}
    """
    assert "pause.tar" in run("unshare", "--mount", "sh", "-ec", script)
