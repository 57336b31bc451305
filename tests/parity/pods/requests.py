"""CRI requests as plain data, without the parts that differ between two runs or say the same in two ways."""

from __future__ import annotations

import json
import stat
from pathlib import Path

from google.protobuf.json_format import MessageToDict
from google.protobuf.unknown_fields import UnknownFieldSet

# An agent's notes to itself.
OWN_ANNOTATIONS = ("io.kubernetes.", "io.steersman.", "kubernetes.io/config.")


def plain(message) -> dict:
    """Return a message as plain data, with the numbers of the fields that our protos lack."""
    data = MessageToDict(message, preserving_proto_field_name=True)
    if unknown := list(_unknown_fields(message, "")):
        data["unknown fields"] = unknown
    return data


def _unknown_fields(message, at: str):
    yield from (f"{at}{each.field_number}" for each in UnknownFieldSet(message) if each.data not in (b"", 0))
    for field, value in message.ListFields():
        if field.message_type is not None and not field.message_type.GetOptions().map_entry:
            for each in value if field.is_repeated else [value]:
                yield from _unknown_fields(each, f"{at}{field.name}.")


def sandbox(request) -> dict:
    data = plain(request)
    config = data.pop("config")
    # The kubelet runs without cgroups of its own here.
    config["linux"].pop("cgroup_parent", None)
    # The kubelet takes them from a map, in any order.
    config.get("dns_config", {}).get("options", []).sort()
    # Runtimes ignore the ports that are not published.
    config["port_mappings"] = [each for each in config.get("port_mappings", []) if "host_port" in each]
    return _tidy(config | data, request.config.metadata.uid)


def container(request) -> dict:
    config = plain(request.config)
    config["envs"] = {each.key: each.value.decode() for each in request.config.envs}
    config["mounts"] = {each.pop("container_path"): each for each in config.get("mounts", [])}
    for each in config["mounts"].values():
        each["content"] = _content(Path(each.pop("host_path")))
    return _tidy(config, request.sandbox_config.metadata.uid)


def _tidy(config: dict, uid: str) -> dict:
    notes = config.get("annotations", {})
    config["annotations"] = {key: value for key, value in notes.items() if not key.startswith(OWN_ANNOTATIONS)}
    config.get("image", {}).pop("annotations", None)
    config["linux"]["security_context"].get("supplemental_groups", []).sort()
    return _without_empty(json.loads(json.dumps(config).replace(uid, "UID")))


def _without_empty(data):
    """Drop empty messages and lists. An empty user or group stays: it is the number 0."""
    if not isinstance(data, dict):
        return data
    cleaned = {key: _without_empty(value) for key, value in data.items()}
    is_kept = ("run_as_user", "run_as_group", "seccomp", "apparmor").__contains__
    return {key: value for key, value in cleaned.items() if value not in ({}, []) or is_kept(key)}


def _content(path: Path) -> dict:
    """Return the mode, group and text of a mounted file or tree, as the container sees it."""
    found = path.stat()
    data = {"mode": stat.filemode(found.st_mode), "group": found.st_gid}
    if path.is_dir():
        return data | {f"/{each.name}": _content(each) for each in path.iterdir() if not each.name.startswith("..")}
    return data | {"lines": [line for line in path.read_text().splitlines() if line and not line.startswith("#")]}


def headers(lines: list[str]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for line in lines:
        name, _, value = line.partition(": ")
        found.setdefault(name.lower(), []).append(value)
    return found


def grace(seconds: int) -> int:
    """Round a long grace period up to a hundred: agents subtract the time of hooks from it."""
    return seconds if seconds < 50 else -(-seconds // 100) * 100
