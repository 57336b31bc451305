"""A node's containerd: its configuration, its registries, and the images that it starts with.

    restart = containerd.configure(node, lower_oom_score=..., registries=registries.read(path))

It reads mirrors and TLS settings of registries (`certs.d`) at every pull, and the rest only when it starts.
"""

from __future__ import annotations

import os
import platform
import re
import shutil
import tempfile
import time
import uuid
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from functools import cache
from ipaddress import IPv4Address
from pathlib import Path
from urllib.parse import urlsplit

from steersman._base import atomic_file, file_tree
from steersman.server.pki import write_private

from component_base.registries import ALL, DOCKER_HUB, DOCKER_HUB_HOST, Endpoint, Registries, Tls
from host.machine import Machine
from host.plan.node import Runtime
from host.runtime import archives, drop_ins, images, snapshotter, toml_settings, trial
from host.runtime.drop_ins import Override
from host.runtime.toml_settings import Values
from host.services import unapplied
from host.subprocesses import CommandFailed, run

CNI_BINARIES = Path("/usr/lib/cni")
"""Where Debian has the CNI plugins. `cni_directory` finds those of this machine."""
CNI_DIRECTORIES = (CNI_BINARIES, Path("/opt/cni/bin"), Path("/usr/libexec/cni"))
CNI_PLUGINS = ("bridge", "host-local", "loopback", "portmap")
# Searched after PATH, which sudo and systemd shorten.
SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# On installed machines. A reboot clears it.
STATE = Path("/run/steersman/containerd")
LOAD_TIMEOUT_S = 600.0
RETRY_S = 0.05

_CONFIG = """\
version = 2
root = "{home}/containerd"
state = "{state}"
oom_score = 0
# Plugins that the CRI does not need slow the start down.
disabled_plugins = [
  "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.internal.v1.opt", "io.containerd.internal.v1.tracing",
  "io.containerd.tracing.processor.v1.otlp",
]

[grpc]
  address = "{socket}"

[ttrpc]
  address = "{socket}.ttrpc"

# containerd 2 would take over the NRI socket of the machine's other containerd, such as Docker's.
[plugins."io.containerd.nri.v1.nri"]
  disable = true

[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{pause}"
  restrict_oom_score_adj = {restrict}
  enable_unprivileged_ports = true
  enable_unprivileged_icmp = true
  netns_mounts_under_state_dir = true
  stream_server_address = "127.0.0.1"
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "{snapshotter}"
    default_runtime_name = "{runtime}"
{runtimes}  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{cni}"
    conf_dir = "{home}/cni"
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "{home}/certs.d"
"""
# The shim is the same for all programs with runc's command line.
_RUNTIME = """\
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.{name}]
      runtime_type = "io.containerd.runc.v2"
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.{name}.options]
        BinaryName = "{name}"
        SystemdCgroup = false
"""

CGROUPS = Path("/sys/fs/cgroup")
CAP_SYS_RESOURCE = 24
CRUN_FOR_ANY_CONTAINERD = (1, 14, 3)
# Under no-new-privileges, crun stacks the container's AppArmor profile on its own. containerd's rule for signals misses
# the stacked name, so the processes of a container cannot signal each other.
CRUN_STACKING_PROFILES = (1, 14)


def program() -> str:
    """Return the path of containerd; Debian's if it is not installed."""
    found = shutil.which("containerd") or shutil.which("containerd", path=SYSTEM_PATH)
    return str(Path(found).absolute()) if found else "/usr/bin/containerd"


def cni_directory(candidates: Sequence[Path] = CNI_DIRECTORIES) -> Path:
    """Return the first directory that has all CNI plugins that pods need; the first candidate if none has."""
    complete = (each for each in candidates if all(os.access(each / name, os.X_OK) for name in CNI_PLUGINS))
    return next(complete, candidates[0])


def installed(node: Machine) -> Runtime:
    """Return the runtime that a node on this machine uses."""
    runtime = oci_runtime(has_own_cgroup_mounts=bool(node.namespace))
    variables = environment_file(node)
    return Runtime(program(), cni_directory(), runtime, variables if os.access(variables, os.F_OK) else None)


def configuration_file(node: Machine) -> Path:
    """Return the file that `configure` writes."""
    return node.home / "containerd.toml"


def environment_file(node: Machine) -> Path:
    """Return the file with the variables of a node's containerd, which exists if it has any."""
    return node.home / "containerd.env"


def may_lower_oom_score() -> bool:
    """Return whether root may lower OOM scores on this machine (CAP_SYS_RESOURCE)."""
    for line in Path("/proc/self/status").read_text().splitlines():
        if line.startswith("CapEff:"):
            return bool(int(line.split()[1], 16) >> CAP_SYS_RESOURCE & 1)
    return False


def oci_runtime(*, has_own_cgroup_mounts: bool, cgroups: Path = CGROUPS, apparmor: Path = trial.APPARMOR) -> str:
    """Return the program that starts containers: crun where it works, since it takes a third of runc's processor time.

    Args:
        has_own_cgroup_mounts: whether the machine sees one version of cgroups alone, as those of labs do.
        cgroups: where cgroups are mounted.
        apparmor: the kernel's parameter that says whether AppArmor is on.
    """
    if trial.has_apparmor(apparmor) and _version("crun") >= CRUN_STACKING_PROFILES:
        return "runc"
    controllers = cgroups / "unified" / "cgroup.controllers"
    # crun refuses a mixture: controllers in both versions.
    is_mixture = not has_own_cgroup_mounts and controllers.exists() and bool(controllers.read_text().strip())
    return "runc" if is_mixture or shutil.which("crun") is None or not _crun_fits_containerd() else "crun"


def _crun_fits_containerd() -> bool:
    """Return whether crun accepts containerd's version of the OCI specification. Debian 12's refuses Docker's."""
    return _version("crun") >= CRUN_FOR_ANY_CONTAINERD or () < _version(program()) < (1, 7)


def _version(command: str) -> tuple[int, ...]:
    """Return the version of a program; empty if it tells none."""
    try:
        found = re.search(r"\d+(\.\d+)+", run(command, "--version"))
    except CommandFailed:
        return ()
    return tuple(map(int, found[0].split("."))) if found else ()


def configure(
    node: Machine,
    *,
    lower_oom_score: bool,
    registries: Registries,
    state: Path | None = None,
    overrides: Sequence[Override] = (),
) -> bool:
    """Write the configuration of a node's containerd; return whether one that runs has to be restarted.

    Containers survive the restart. `overrides` are from drop-ins; `configuration` has the other arguments.

    Raises:
        DropInError: an override is invalid. Nothing has been written.
    """
    path = configuration_file(node)
    text = configuration(
        node,
        lower_oom_score=lower_oom_score,
        registries=registries,
        state=state,
        snapshots=snapshotter.choose(node.home),
    )
    own = toml_settings.parse(text)
    if overrides:
        text = toml_settings.render(drop_ins.merge(own, overrides))
    has_changed = not path.exists() or path.read_text() != text
    if has_changed:
        drop_ins.check(program(), own, overrides)
    write_registries(node, registries)
    if has_changed:
        unapplied.mark(path)
        write_private(path, text.encode())
    return has_changed


def planned_values(home: Path, overrides: Sequence[Override]) -> Values:
    """Return the configuration that a node with this directory would get, without its registries.

    Raises:
        DropInError: an override is invalid.
        OSError: the directory's file system is not writable.
    """
    node = Machine("trial", IPv4Address("127.0.0.1"), home)
    text = configuration(node, lower_oom_score=False, state=STATE, snapshots=snapshotter.choose(home))
    own = toml_settings.parse(text)
    drop_ins.check(program(), own, overrides)
    return drop_ins.merge(own, overrides)


def try_container(values: Values) -> None:
    """Make the images that every node has, and run a hardened container. Raises as `trial.run_container` does."""
    images.pause()
    trial.run_container(program(), values, _local())


def configuration(
    node: Machine,
    *,
    lower_oom_score: bool,
    registries: Registries | None = None,
    state: Path | None = None,
    snapshots: str = snapshotter.OVERLAY,
) -> str:
    """Return the text of a node's containerd configuration. It contains the credentials of registries.

    Args:
        node: the node.
        lower_oom_score: whether sandboxes may get a negative OOM score; where they may not, runc fails if it is tried.
        registries: configuration of registries.
        state: folder that a reboot clears; by default one in the node's home.
        snapshots: name of the snapshotter.
    """
    runtime = oci_runtime(has_own_cgroup_mounts=bool(node.namespace))
    # Pods that have chosen crun need its handler, even after the default has changed.
    handlers = ("crun", "runc") if shutil.which("crun") else ("runc",)
    text = _CONFIG.format(
        snapshotter=snapshots,
        runtime=runtime,
        runtimes="".join(_RUNTIME.format(name=name) for name in handlers),
        home=node.home,
        state=state or node.home / "containerd-state",
        socket=node.containerd_socket,
        pause=images.PAUSE,
        restrict="false" if lower_oom_score else "true",
        cni=cni_directory(),
    )
    return text + credentials_toml(registries or Registries())


def import_own_images(node: Machine, *, timeout_s: float) -> None:
    """Import the images that every node has, as soon as its containerd answers. Idempotent.

    Raises:
        ImageSourceError: a program that an image is made from is missing.
        CommandFailed: containerd refused an image, or did not answer within `timeout_s` seconds.
    """
    own = [images.pause(), images.busybox()]
    deadline = time.monotonic() + timeout_s
    while True:
        try:
            # The default of ctr, for administrators and for the node agent's image volumes.
            label = f"containerd.io/defaults/snapshotter={_snapshotter_of(node)}"
            run("ctr", "--address", node.containerd_socket, "namespaces", "label", "k8s.io", label)
            for archive in own:
                with tempfile.NamedTemporaryFile(dir=node.home, suffix=".tar") as file:
                    file.write(archive)
                    file.flush()
                    load_archive(node, Path(file.name))
            return
        except CommandFailed:
            if time.monotonic() > deadline:
                raise
            time.sleep(RETRY_S)


def load_archive(node: Machine, archive: Path) -> list[str]:
    """Import an archive (`docker save` or an OCI layout) into a node's containerd; return the names of its images.

    Raises:
        CommandFailed: it is not such an archive, or containerd refused it.
    """
    try:
        names = archives.image_names(archive, datetime.now().astimezone().date())
    except archives.ArchiveError as error:
        raise CommandFailed([str(archive)], str(error)) from error
    command = ("ctr", "--address", node.containerd_socket, "--namespace", "k8s.io", "images")
    run(*command, "import", *_local(), f"--snapshotter={_snapshotter_of(node)}", archive, timeout_s=LOAD_TIMEOUT_S)
    return names


def _snapshotter_of(node: Machine) -> str:
    return snapshotter.configured(node.home) or snapshotter.OVERLAY


@cache
def _local() -> tuple[str, ...]:
    """Return the flag with which ctr does the work itself, in the caller's network. Before 1.7 it always does."""
    try:
        run("ctr", "images", "import", "--local", "--help")
    except CommandFailed:
        return ()
    return ("--local",)


def push_archive(node: Machine, archive: Path, registry: str) -> list[str]:
    """Push the images in an archive to a registry without TLS; return their names there.

    Of an image for several platforms, this machine's is pushed: `docker save` lists all, and may have only one.

    Args:
        node: the node whose containerd unpacks the archive. It does not keep the images.
        archive: what `docker save` writes, or an OCI layout.
        registry: host name with port, which this process can reach.

    Raises:
        CommandFailed: the archive is invalid or its images have no names, or the registry refused them.
    """
    ctr = ("ctr", "--address", node.containerd_socket)
    # Images of the namespace k8s.io would be visible for pods, on this node alone.
    namespace = f"push-{uuid.uuid4()}"
    command = (*ctr, "--namespace", namespace, "images")
    architecture = images.ARCHITECTURES.get(platform.machine(), platform.machine())
    try:
        run(*command, "import", *_local(), "--no-unpack", archive, timeout_s=LOAD_TIMEOUT_S)
        names = {name: f"{registry}/{_without_registry(name)}" for name in run(*command, "list", "--quiet").split()}
        if not names or any("@" in name for name in names):
            raise CommandFailed([str(archive)], "its images have no names; give docker save a name and not an id")
        for name, target in names.items():
            run(
                *command,
                "push",
                *_local(),
                "--plain-http",
                f"--platform=linux/{architecture}",
                target,
                name,
                timeout_s=LOAD_TIMEOUT_S,
            )
    finally:
        with suppress(CommandFailed):
            if left := run(*command, "list", "--quiet").split():
                run(*command, "remove", "--sync", *left)
            run(*ctr, "namespaces", "remove", namespace)
    return sorted(names.values())


def _without_registry(name: str) -> str:
    """Return the name of an image in its registry, from the full name that containerd has for it."""
    return name.removeprefix("docker.io/library/") if name.startswith("docker.io/library/") else name.partition("/")[2]


def write_registries(node: Machine, registries: Registries) -> None:
    """Write the mirrors and TLS settings of registries, which a running containerd uses from the next pull on."""
    wanted = hosts_files(registries)
    folder = node.home / "certs.d"
    atomic_file.make_directory(folder)
    for name, text in wanted.items():
        atomic_file.make_directory(folder / name)
        atomic_file.write(folder / name / "hosts.toml", text)
    for old in folder.iterdir():
        if old.name not in wanted:
            file_tree.remove(old)


def hosts_files(registries: Registries) -> dict[str, str]:
    """Return the text of each `hosts.toml` by the name of its folder."""
    with_tls = {host for host, config in registries.configs.items() if config.tls != Tls()}
    names = {DOCKER_HUB if host == DOCKER_HUB_HOST else host for host in with_tls} | {*registries.mirrors}
    files = {_folder_name(name): _hosts_toml(registries.endpoints(name)) for name in sorted(names - {ALL})}
    if registries.mirrors.get(ALL):
        # Without `server`, the registry that an image names is the last one.
        mirrors = registries.endpoints(ALL)[:-1]
        files["_default"] = "".join(map(_mirror_table, mirrors))
    return files


def _folder_name(registry: str) -> str:
    host, colon, port = registry.rpartition(":")
    return f"{host}_{port}_" if colon and not registry.endswith("]") else registry


def _hosts_toml(endpoints: Sequence[Endpoint]) -> str:
    *mirrors, server = endpoints
    # containerd 1.6 ignores a file without the table `host`.
    tables = "".join(map(_mirror_table, mirrors)) or "[host]\n"
    return f"server = {_quoted(server.url)}\n{_settings(server)}{tables}"


def _mirror_table(mirror: Endpoint) -> str:
    return f'[host.{_quoted(mirror.url)}]\ncapabilities = ["pull", "resolve"]\n{_settings(mirror)}'


def _settings(endpoint: Endpoint) -> str:
    tls = endpoint.config.tls
    lines = ["override_path = true"] if urlsplit(endpoint.url).path else []
    if tls.ca_file:
        lines.append(f"ca = {_quoted(str(tls.ca_file))}")
    if tls.cert_file and tls.key_file:
        lines.append(f"client = [[{_quoted(str(tls.cert_file))}, {_quoted(str(tls.key_file))}]]")
    if tls.insecure_skip_verify:
        lines.append("skip_verify = true")
    return "".join(f"{line}\n" for line in lines)


def credentials_toml(registries: Registries) -> str:
    """Return the part of containerd's configuration with the credentials of registries."""
    lines = []
    for host, config in registries.configs.items():
        if given := config.credentials:
            lines.append(f'[plugins."io.containerd.grpc.v1.cri".registry.configs.{_quoted(host)}.auth]')
            values = {"username": given.username, "password": given.password, "identitytoken": given.identity_token}
            lines += [f"  {key} = {_quoted(value)}" for key, value in values.items() if value]
    return "".join(f"{line}\n" for line in lines)


def _quoted(text: str) -> str:
    """Return a TOML string. Text without control characters needs two escapes."""
    if not text.isprintable():
        raise ValueError(f"control characters in {text!r}")
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
