"""The watch of all ConfigMaps, or of all Secrets, that the pods of a node refer to.

It is a `Watch` in all namespaces whose only selector is the field selector `usedByNode=NAME`. It cannot resume. An
object that no pod of the node refers to any more is reported as DELETED, with its name and namespace and no uid.
"""

from __future__ import annotations

RESOURCES = ("configmaps", "secrets")
_PREFIX = "usedByNode="


def selector_for(node: str) -> str:
    """Return the field selector for a node."""
    return _PREFIX + node


def node_of(field_selector: str) -> str:
    """Return the node of such a field selector; empty for all others."""
    return field_selector.removeprefix(_PREFIX) if field_selector.startswith(_PREFIX) else ""
