"""The administrator's additions to containerd's configuration.

They are merged here, key by key. With `imports`, containerd before 2.0 replaces the whole section of a plugin: a file
that adds a runtime would reset the sandbox image, the CNI directories and the registries.
"""

from __future__ import annotations

import bisect
import re
import shutil
import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from host.errors import ClusterError
from host.runtime import toml_settings, trial
from host.runtime.toml_settings import CRI, Key, Values, dotted, literal

DIRECTORY = Path("/etc/steersman/containerd.d")
FILE_BYTES_MAX = 32 * 1024
_FIXED = (
    ("root",),
    ("state",),
    ("grpc", "address"),
    ("ttrpc", "address"),
    (*CRI, "cni", "conf_dir"),
    (*CRI, "registry", "config_path"),
)


class DropInError(ClusterError):
    """A drop-in is invalid; the message names the file and the line."""

    def __init__(self, place: str, problem: str) -> None:
        super().__init__(f"{place}: {problem}; correct or remove it, and repeat the command")


@dataclass(frozen=True)
class Override:
    """One value of a drop-in, with the file and its text."""

    key: Key
    value: object
    file: Path
    text: str

    def error(self, problem: str) -> DropInError:
        """Return the error that refuses this value."""
        line = toml_settings.line_of(self.key, self.text)
        return DropInError(f"{self.file}:{line}", f"{dotted(self.key[-1:])}: {problem}")


def read(directory: Path = DIRECTORY) -> list[Override]:
    """Return the values of all `*.toml` in a directory. The last file by name wins. Raises DropInError."""
    found = {each.key: each for file in sorted(directory.glob("[!.]*.toml")) for each in _read_file(file)}
    return list(found.values())


def _read_file(file: Path) -> list[Override]:
    text = ""
    try:
        if not file.is_file() or file.stat().st_size > FILE_BYTES_MAX:
            raise DropInError(str(file), f"expected a file of at most {FILE_BYTES_MAX} bytes")
        text = file.read_text(encoding="utf-8-sig")
        return [Override(key, value, file, text) for key, value in toml_settings.parse(text).items()]
    except tomllib.TOMLDecodeError as error:
        problem, _, position = str(error).rpartition(" (at ")
        line = re.match(r"line (\d+)", position)
        raise DropInError(f"{file}:{line[1] if line else len(text.splitlines())}", problem) from error
    except (OSError, ValueError, RecursionError) as error:
        raise DropInError(str(file), str(error)) from error


def merge(own: Values, overrides: Sequence[Override]) -> Values:
    """Return Steersman's values with the overrides."""
    return own | {each.key: each.value for each in overrides}


def check(containerd: str, own: Values, overrides: Sequence[Override]) -> None:
    """Start a containerd of its own with the overrides.

    Raises:
        DropInError: containerd refuses or ignores one, or pods would not start with it.
    """
    if not overrides:
        return
    for each in overrides:
        if problem := _conflict(each, own):
            raise each.error(problem)
    try:
        understood, log = trial.load_configuration(containerd, merge(own, overrides))
    except trial.TrialFailed as error:
        raise _find_cause(containerd, own, overrides, str(error)) from error
    for each in overrides:
        if each.key not in own and _is_ignored(each, understood, log):
            raise each.error(f"this version of containerd has no setting {dotted(each.key)}")


def _conflict(override: Override, own: Values) -> str:
    """Return the reason why pods would not start with a value that containerd accepts; empty if there is none."""
    key = override.key
    value = override.value
    if key == ("version",) and value != own[key]:
        return f"expected version {own[key]}, which has runtimes in [{dotted(CRI)}.containerd.runtimes]"
    if key == ("imports",) and value:
        return "imports would replace whole sections; move those files to this directory"
    if key in _FIXED and value != own[key]:
        return f"Steersman depends on the value {literal(own[key])}"
    if key[-1] in ("SystemdCgroup", "systemd_cgroup") and value:
        return "must be false, because the node agent manages cgroups without systemd"
    if key[-1] == "BinaryName" and value and shutil.which(str(value)) is None:
        return f"the program {value} is not installed"
    return ""


def _is_ignored(override: Override, understood: Values, log: str) -> bool:
    if understood.get(("version",)) == 2:
        # containerd leaves some empty values out.
        return bool(override.value) and override.key not in understood
    # containerd 2 moves the values to other plugins, and warns of unknown ones.
    unknown = re.findall(r'Ignoring unknown key.* key=("[^"]*"|\S+)', log)
    return any(f" {each.strip(chr(34))} " in f" {' '.join(override.key)} " for each in unknown)


def _find_cause(containerd: str, own: Values, overrides: Sequence[Override], complaint: str) -> ClusterError:
    """Return the error of the first override with which containerd has a complaint. Its words name no key."""

    def has_complaint(count: int) -> bool:
        try:
            trial.load_configuration(containerd, merge(own, overrides[:count]))
        except trial.TrialFailed as error:
            # Half of a valid file may fail for another reason.
            return str(error) == complaint
        return False

    count = bisect.bisect_left(range(len(overrides)), True, key=has_complaint)
    if count == 0:
        return ClusterError(f"containerd does not start, even without drop-ins: {complaint}; see steer doctor")
    return overrides[count - 1].error(f"containerd refuses it ({complaint})")
