"""Removes from objects and output what differs between two runs on the same cluster: times, UIDs, generated names."""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Any

import yaml

from tests.parity.clusters import Object

_PATTERNS = {
    "uid": r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}",
    "time": r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)",
    # A scenario chooses 10.96.0.77 and 30077 before any others are allocated.
    "ip": r"\b(?!10\.96\.0\.77\b)10\.(?:244|96)\.\d+\.\d+\b",
    "port": r"\b(?!30077)3[0-2]\d{3}\b",
    "token": r"(?<=kube-api-access-)\w{5}",
    "certificate": r"-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----",
}
_VOLATILE = re.compile("|".join(f"(?P<{name}>{pattern})" for name, pattern in _PATTERNS.items()))
_AGE = re.compile(r"(?<!\S)(?:(?:\d+m)?\d+s|\d\d?m)(?!\S)")
_HASH_LABELS = ("pod-template-hash", "controller.kubernetes.io/hash", "controller-revision-hash")
# Events that only tell of a lost race.
_RACES = re.compile(r"has been modified|already exists|not found|Precondition failed|StorageError")
# Only set if a change of a pod, and not of its Service, caused the last write.
_TRIGGER_TIME = "endpoints.kubernetes.io/last-change-trigger-time"
_UNORDERED = ("endpoints", "addresses", "notReadyAddresses", "subsets")


class Masks:
    """The masks for one scenario on one cluster. Template hashes are numbered by owner as they appear."""

    def __init__(self, namespace: str, *, keeps_nodes: bool, applies: bool) -> None:
        self._aliases = {namespace: "$NS"}
        self._generated: dict[str, str] = {}
        self._revisions: Counter[str] = Counter()
        self._keeps_nodes = keeps_nodes
        self._applies = applies

    def objects(self, objects: Sequence[Object]) -> dict[str, Object]:
        """Return objects by kind and name, each with the reasons of its events."""
        reasons = defaultdict(dict)
        for obj in sorted(objects, key=lambda each: each["metadata"]["creationTimestamp"]):
            if obj["kind"] != "Event":
                self._learn(obj)
            elif obj.get("reason") == "FailedScheduling" or not _RACES.search(obj.get("message", "")):
                reasons[obj["involvedObject"].get("uid")][obj.get("reason")] = obj.get("type")
        by_name = defaultdict(list)
        for obj in objects:
            if obj["kind"] != "Event":
                masked = self.data(_comparable(obj, reasons[obj["metadata"]["uid"]], applies=self._applies))
                by_name[f"{obj['kind']}/{masked['metadata']['name']}"].append(masked)
        return {
            f"{name}{index or ''}": obj
            for name, group in by_name.items()
            for index, obj in enumerate(sorted(group, key=_rank))
        }

    def output(self, words: Sequence[str], text: str) -> Any:
        """Return the output of a command as data if it is JSON or YAML, or else as lines."""
        if text and re.search(r"(?:-o|--output)[ =]?(?:json|yaml)(?: |$)", " ".join(words)):
            documents = _json_documents(text) if text.startswith("{") else yaml.load_all(text, _Loader)
            return {"documents": [self.data(each) for each in documents]}
        lines = [" ".join(_AGE.sub("<age>", line).split()) for line in self.text(text).rstrip().splitlines()]
        # Generated names decide the order.
        return sorted(lines) if any(re.search(r"-\*|<hash", line) for line in lines) else lines

    def data(self, value: Any, key: str = "") -> Any:
        """Return plain data with all masks applied."""
        if isinstance(value, dict):
            return {self.text(name): self.data(inner, name) for name, inner in value.items()}
        if isinstance(value, list):
            items = [self.data(each) for each in value]
            if key == "conditions" and items:
                # Messages are for people, and the order depends on which controller came first.
                return {each["type"]: {k: v for k, v in each.items() if k != "message"} for each in items}
            return sorted(items, key=lambda each: json.dumps(each, sort_keys=True)) if key in _UNORDERED else items
        if key == "resourceVersion" and value:
            return "<version>"
        if key in ("nodePort", "healthCheckNodePort"):
            return self.text(str(value))
        if key == "zone" and not self._keeps_nodes:
            return "<zone>"
        return self.text(value) if isinstance(value, str) else value

    def text(self, text: str) -> str:
        """Return a text with all masks applied."""
        for names in (self._generated, self._aliases):
            for name, alias in names.items():
                text = text.replace(name, alias)
        text = _VOLATILE.sub(lambda match: f"<{match.lastgroup}>", text)
        return text if self._keeps_nodes else re.sub(r"\bnode-\d\b", "<node>", text)

    def _learn(self, obj: Object) -> None:
        metadata = obj["metadata"]
        name, prefix = metadata["name"], metadata.get("generateName")
        if prefix and len(name) == len(prefix) + 5:
            self._generated[name] = f"{prefix}*"
        if obj["kind"] in ("ReplicaSet", "ControllerRevision"):
            labels = metadata.get("labels", {})
            found = next((labels[key] for key in _HASH_LABELS if key in labels), None)
            if found and found not in self._aliases:
                owner = name.removesuffix(found)
                self._revisions[owner] += 1
                self._aliases[found] = f"<hash{self._revisions[owner]}>"


class _Loader(yaml.CSafeLoader):
    """Leaves times as text."""


_Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)


def _json_documents(text: str) -> list[Any]:
    documents = []
    while text := text.lstrip():
        document, end = json.JSONDecoder().raw_decode(text)
        documents.append(document)
        text = text[end:]
    return documents


def _comparable(obj: Object, events: dict[str, str], *, applies: bool) -> Object:
    """Return an object with its events, and without the traces of the order in which controllers have worked."""
    metadata = {key: value for key, value in obj["metadata"].items() if key not in ("managedFields", "annotations")}
    if annotations := {k: v for k, v in obj["metadata"].get("annotations", {}).items() if k != _TRIGGER_TIME}:
        metadata["annotations"] = annotations
    # Controllers take a varying number of steps, and a change of kubectl's copy of the manifest counts too.
    is_stepped = obj["kind"] in ("EndpointSlice", "ReplicaSet") and "ownerReferences" in metadata
    if is_stepped or (applies and obj["kind"] == "Deployment"):
        metadata["generation"] = "generation" in metadata
        obj = {**obj, "status": {**obj.get("status", {}), "observedGeneration": True}}
    if obj["kind"] == "Pod" and obj["spec"].get("nodeName"):
        events = {reason: each for reason, each in events.items() if reason != "FailedScheduling"}
    return {**obj, "metadata": metadata, "events": events}


def _rank(obj: Object) -> str:
    """Order objects with the same generated name."""
    metadata, spec, status = obj["metadata"], obj.get("spec", {}), obj.get("status", {})
    conditions = {name: each["status"] for name, each in status.get("conditions", {}).items()}
    labels = {key: value for key, value in metadata.get("labels", {}).items() if not key.startswith("topology.")}
    traits = [labels, spec.get("nodeName"), status.get("phase"), conditions, obj.get("ports")]
    traits += [obj.get("addressType"), sorted(obj["events"]), "ownerReferences" in metadata, _without_empty(spec)]
    return json.dumps(traits, sort_keys=True)


def _without_empty(value: Any) -> Any:
    """Return data without the empty structs that only Kubernetes prints."""
    if isinstance(value, dict):
        return {key: _without_empty(inner) for key, inner in value.items() if inner != {}}
    return [_without_empty(each) for each in value] if isinstance(value, list) else value
