"""Certificates as nginx gets them."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from steersman.clock import RealClock
from steersman.controller.informer import Key
from steersman.core.v1 import Secret

from addons.ingress.routing.certificates import NAMESPACE_BYTES_MAX, PEM_BYTES_MAX, Certificates
from addons.ingress.routing.routes import SecretName


def test_one_namespace_cannot_use_up_the_memory_of_all() -> None:
    large = Secret(data={"tls.crt": b"x" * PEM_BYTES_MAX, "tls.key": b"x" * PEM_BYTES_MAX})
    names = [SecretName("many", f"{number:04}") for number in range(200)] + [SecretName("other", "own")]
    secrets: dict[Key, Secret] = {Key(*name): large for name in names}
    informer: Any = SimpleNamespace(shared=secrets, on_change=lambda _: None)
    entries = dict(Certificates(informer, RealClock()).entries(names))
    assert "certificate other/own" in entries
    assert sum(map(len, entries.values())) < 1.1 * NAMESPACE_BYTES_MAX + 2 * PEM_BYTES_MAX
