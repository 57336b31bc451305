"""`steer` with custom resources, in processes of its own that know the kinds only from the cluster."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.control_plane import plane_in_thread

MANIFEST = """
apiVersion: example.com/v1
kind: Backup
metadata: {name: nightly}
spec: {schedule: 0 3 * * *}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: backups.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: backups, kind: Backup, shortNames: [bak]}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                schedule: {type: string, description: When it runs.}
                keep: {type: integer, default: 7}
      additionalPrinterColumns:
        - {name: Schedule, type: string, jsonPath: .spec.schedule}
        - {name: Keep, type: integer, jsonPath: .spec.keep, priority: 1}
"""
Steer = Callable[..., str]


@pytest.fixture(scope="module")
def steer() -> Iterator[Steer]:
    """Run a command, which must succeed, and return its output."""
    with plane_in_thread("controllers") as config:

        def run(*words: str, stdin: str = "", **environment: str) -> str:
            command = [str(Path(sys.executable).with_name("steer")), *words]
            settings = {**os.environ, "STEERCONFIG": str(config), **environment}
            done = subprocess.run(
                command, input=stdin, capture_output=True, text=True, timeout=60, check=False, env=settings
            )
            assert done.returncode == 0, done.stderr
            return done.stdout + done.stderr

        yield run


@pytest.mark.slow
def test_a_definition_and_its_objects_can_be_in_one_manifest_in_any_order(steer: Steer) -> None:
    assert "backup.example.com/nightly created (server dry run)" in steer(
        "apply", "-f", "-", "--dry-run=server", stdin=MANIFEST
    )
    assert "backup.example.com/nightly created" in steer("apply", "-f", "-", stdin=MANIFEST)
    assert "backup.example.com/nightly unchanged" in steer("apply", "-f", "-", stdin=MANIFEST)
    assert steer("get", "bak").split("\n")[:2] == ["NAME      SCHEDULE", "nightly   0 3 * * *"]
    assert "KEEP" in steer("get", "backups", "-o", "wide")
    assert "keep: 7" in steer("get", "backups.example.com", "nightly", "-o", "yaml")
    assert "keep: 7" in steer("describe", "backup", "nightly")
    assert "When it runs." in steer("explain", "backup.spec")
    assert "example.com/v1" in steer("api-resources", "--api-group", "example.com")
    for words, completed in (("steer get backu", "backups"), ("steer get bak n", "nightly")):
        known = steer(_STEER_COMPLETE="bash_complete", COMP_WORDS=words, COMP_CWORD=str(words.count(" ")))
        assert completed in known
    # A new field and an object that uses it.
    newer = MANIFEST.replace("* * *}", "* * *, target: disk}").replace("keep: {", "target: {type: string}, keep: {")
    newer = newer.replace("target: {type: string}, keep", "target: {type: string}\n                keep")
    assert "backup.example.com/nightly configured" in steer("apply", "-f", "-", stdin=newer)
    assert "target: disk" in steer("get", "backup", "nightly", "-o", "yaml")
    assert "warning: 1 backups are deleted with their definition" in steer("delete", "crd", "backups.example.com")
    assert "Backup" not in steer("api-resources")


GATEWAY_API = Path(__file__).parents[2] / "addons/ingress/gateway_api/definitions.yaml"
GATEWAY = """
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge}
spec:
  gatewayClassName: steersman
  listeners: [{name: http, port: 80, protocol: HTTP}, {name: https, port: 443, protocol: HTTPS}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web}
spec: {parentRefs: [{name: edge}, {name: none}]}
"""


def condition(kind: str, status: str, reason: str, message: str = "") -> dict[str, str]:
    since = "2026-01-01T00:00:00Z"
    return {"type": kind, "status": status, "reason": reason, "message": message, "lastTransitionTime": since}


LISTENERS = [
    {"name": "http", "attachedRoutes": 1, "conditions": [condition("Accepted", "True", "Accepted")]},
    {
        "name": "https",
        "attachedRoutes": 0,
        "conditions": [
            condition("Programmed", "False", "Invalid"),
            condition("ResolvedRefs", "False", "InvalidCertificateRef", "there is no Secret default/tls"),
            condition("Conflicted", "False", "NoConflicts"),
        ],
    },
]
GATEWAY_STATUS = {
    "addresses": [{"type": "IPAddress", "value": "198.18.0.1"}],
    "conditions": [condition("Accepted", "False", "ListenersNotValid", "see the listeners")],
    "listeners": LISTENERS,
}


def test_why_explains_gateways_and_their_routes(steer: Steer) -> None:
    def set_status(name: str, status: dict[str, Any]) -> None:
        steer("patch", name, "--subresource", "status", "--type", "merge", "-p", json.dumps({"status": status}))

    def accept(status: str) -> None:
        conditions = [condition("Accepted", status, "HostnameConflict", "a.b belongs to the namespace c")]
        parent = {"parentRef": {"name": "edge"}, "controllerName": "x.y/z", "conditions": conditions}
        set_status("httproute/web", {"parents": [parent]})

    def findings(name: str) -> list[str]:
        return [each["text"] for each in json.loads(steer("why", name, "-o", "json"))["findings"]]

    steer("apply", "-f", str(GATEWAY_API))
    steer("apply", "-f", "-", stdin=GATEWAY)
    assert findings("gateway/edge") == ["no controller serves its class 'steersman'"]
    set_status("gateway/edge", GATEWAY_STATUS)
    assert "gateway/edge is served at 198.18.0.1" in steer("why", "gateway/edge")
    assert findings("gateway/edge") == [
        "listener https: InvalidCertificateRef: there is no Secret default/tls",
        "listener http: 1 route",
    ]
    missing = "gateway 'none' in the namespace default does not exist"
    assert findings("httproute/web") == [missing]
    accept("False")
    assert findings("httproute/web") == [missing, "gateway edge: HostnameConflict: a.b belongs to the namespace c"]
    accept("True")
    assert "httproute/web is served by gateway edge" in steer("why", "httproute/web")


VERSIONS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: hats.shop.example.com}
spec:
  group: shop.example.com
  scope: Namespaced
  names: {plural: hats, kind: Hat, categories: [all, shop]}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
  - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
---
apiVersion: shop.example.com/v1
kind: Hat
metadata: {name: bowler}
"""


def test_kinds_are_found_by_category_and_by_version(steer: Steer) -> None:
    steer("apply", "-f", "-", stdin=VERSIONS)
    assert steer("get", "all", "-o", "name").count("hat.shop.example.com/bowler") == 1
    assert steer("get", "shop", "-o", "name").split() == ["hat.shop.example.com/bowler"]
    assert "apiVersion: shop.example.com/v1beta1" in steer(
        "get", "hats.v1beta1.shop.example.com", "bowler", "-o", "yaml"
    )
