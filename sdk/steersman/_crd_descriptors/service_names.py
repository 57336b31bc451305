"""The names of a custom kind in protobuf.

The package is group and version. The service is the plural with the capitals of the kind, as for built-in kinds:

    group stable.example.com, version v1, kind CronTab, plural crontabs  ->  stable.example.com.v1.CronTabs
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.apiextensions.v1 import CustomResourceDefinitionNames

# Packages of this system and its libraries. A custom service there could replace a built-in one.
RESERVED = ("google", "grpc", "steersman")


def package(group: str, version: str) -> str:
    """Return the package of a version. Different groups have different packages."""
    return ".".join(_identifier(label) for label in [*group.split("."), version])


def message(kind: str) -> str:
    """Return the name of the message of a kind."""
    return _identifier(kind)


def service(names: CustomResourceDefinitionNames) -> str:
    """Return the name of the service of a kind, without its package."""
    kind, plural = message(names.kind), _identifier(names.plural)
    common = 0
    while common < min(len(kind), len(plural)) and kind[common].lower() == plural[common]:
        common += 1
    name = kind[:common] + plural[common:]
    name = name[:1].upper() + name[1:]
    return f"{name}Api" if name in (kind, f"{kind}List") else name


def _identifier(text: str) -> str:
    text = text.replace("-", "_")
    return f"_{text}" if text[:1].isdigit() else text
