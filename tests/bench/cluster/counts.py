"""The work of a control plane, counted by its own metrics. Unlike times, counts are stable on a busy machine."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from prometheus_client.parser import text_string_to_metric_families

from tests.bench.figures import Figure

# Rows of single methods and kinds are left out below this share of their sum.
SHARE_MIN = 0.01
_VERBS = {"POST": "create", "PUT": "update"}
# Kubernetes has subresources for these rpcs.
_METHODS = {"createtoken serviceaccounts": "create serviceaccounts/token"}
_CALLS = "calls"
_ENCODINGS = "encodings"
_SUBJECTS = {
    "apiserver_calls_total": _CALLS,
    "apiserver_request_total": _CALLS,
    "apiserver_watch_events_total": "watch events",
    "apiserver_watch_event_bytes_total": "watch bytes",
    "apiserver_watch_events_sizes_sum": "watch bytes",
    "apiserver_watch_events_sizes_count": _ENCODINGS,
    "etcd_debugging_mvcc_current_revision": "writes to the store",
    "etcd_disk_wal_write_bytes_total": "bytes to the store's log",
}

Counts = Counter[tuple[str, str]]
"""By subject, and by method or kind."""


def parse(page: str) -> Counts:
    """Return the counts in the metrics of an apiserver or a store, of either side."""
    lines = "".join(line for line in page.splitlines(keepends=True) if line.startswith(tuple(_SUBJECTS)))
    counts = Counts()
    for family in text_string_to_metric_families(lines):
        for name, labels, value, *_ in family.samples:
            counts[_SUBJECTS[name], _part(labels)] += int(value)
    return counts


def _part(labels: dict[str, str]) -> str:
    qualified, _, subresource = labels.get("resource", "").partition("/")
    resource = "/".join(filter(None, (qualified.partition(".")[0], subresource or labels.get("subresource"))))
    verb = labels.get("verb", "")
    method = f"{_VERBS.get(verb, verb.lower())} {resource}".strip()
    return _METHODS.get(method, method)


def _for_all_watchers(counts: Counts) -> Counts:
    """Estimate Kubernetes' watch bytes. Version 1.34 counts an event's size once, however many watchers get it."""
    scaled = counts.copy()
    for (subject, kind), encodings in counts.items():
        if subject == _ENCODINGS and encodings:
            scaled["watch bytes", kind] = counts["watch bytes", kind] * counts["watch events", kind] // encodings
    return scaled


def figures(step: str, counts: Counts, pods: int) -> Iterator[Figure]:
    """Yield the sum of each subject for one pod, and its largest parts."""
    counts = _for_all_watchers(counts)
    for subject in dict.fromkeys(each for each in _SUBJECTS.values() if each != _ENCODINGS):
        parts = Counter({part: count for (each, part), count in counts.items() if each == subject})
        yield Figure(f"{step}: {subject}", parts.total() / pods, "per pod")
        for part, count in parts.most_common():
            if part and count >= SHARE_MIN * parts.total():
                yield Figure(f"{step}: {subject}, {part}", count / pods, "per pod")
