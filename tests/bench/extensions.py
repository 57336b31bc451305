"""Cost of admission policies for each write, and of expressions by themselves.

The apiserver runs in this process, with a storage in memory. A write passes its admission chain, with and without
policies. Time is that of the processor.
"""

from __future__ import annotations

import asyncio
import tempfile
import time
from pathlib import Path
from typing import Any

import yaml
from steersman.messages import codec
from steersman.meta.v1.requests_pb2 import WriteOptions

from apiserver.admission.plugin import CREATE, WriteAttributes
from apiserver.authn.user import MASTERS, User
from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels
from tests.bench.figures import Figure
from tests.support.eventually import eventually

WRITES, ROUNDS = 1000, 5
EXPRESSIONS = (
    "object.spec.replicas <= 50",
    "object.spec.template.spec.containers.all(c, c.image.startsWith('registry.example.com/'))",
    "!has(object.spec.template.spec.hostNetwork) || !object.spec.template.spec.hostNetwork",
    "object.spec.template.spec.containers.all(c, has(c.resources.limits) && 'memory' in c.resources.limits)",
    "!object.spec.template.spec.volumes.exists(v, has(v.hostPath))",
    "object.metadata.?labels[?'team'].orValue('') != 'none'",
    "oldObject == null || object.spec.replicas >= oldObject.spec.replicas",
    "object.metadata.name.matches('^[a-z0-9-]+$')",
    "request.operation in ['CREATE', 'UPDATE']",
    "object.spec.template.spec.containers.size() < 20",
)
PACKAGE = "steersman.admissionregistration.v1"
USER = User("admin", (MASTERS,))
DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default, labels: {app: web}}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: a, image: "registry.example.com/a:1", resources: {limits: {memory: 1Gi}}, ports: [{containerPort: 80}]}
      - {name: b, image: "registry.example.com/b:1", resources: {limits: {memory: 64Mi}}}
"""


def run() -> list[Figure]:
    """Measures; takes a few seconds."""
    with tempfile.TemporaryDirectory() as folder:
        return asyncio.run(_measure(Path(folder)))


def _policy(name: str, expressions: tuple[str, ...]) -> tuple[Any, Any]:
    rules = [{"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["*"], "resources": ["deployments"]}]
    spec = {"matchConstraints": {"resourceRules": rules}, "validations": [{"expression": text} for text in expressions]}
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": name}}
    binding = {"policyName": name, "validationActions": ["Deny"]}
    return (
        codec.decode_object({**head, "kind": "ValidatingAdmissionPolicy", "spec": spec}),
        codec.decode_object({**head, "kind": "ValidatingAdmissionPolicyBinding", "spec": binding}),
    )


async def _measure(folder: Path) -> list[Figure]:
    settings = ApiserverSettings(addresses=[f"unix:{folder / 'socket'}"], tls=None)
    apiserver = Apiserver(settings, MemoryStorage(), node_channel=node_channels(None))
    await apiserver.start()
    try:
        await apiserver.ready()
        bare = await _write_us(apiserver)
        figures = []
        for count, expressions in ((1, EXPRESSIONS[1:2]), (len(EXPRESSIONS), EXPRESSIONS)):
            await _bind(apiserver, *_policy("bench", expressions))
            added = (await _write_us(apiserver) - bare) / count
            what = f"a policy of {count} expression{'s' if count > 1 else ''}, for each of them and each write"
            figures.append(Figure(what, added, "us", "<= 50"))
            await _unbind(apiserver)
        return figures
    finally:
        await apiserver.stop(grace_s=0)


async def _bind(apiserver: Apiserver, *objects: Any) -> None:
    for plural, obj in zip(("Policies", "PolicyBindings"), objects, strict=True):
        registry = apiserver.registries[f"{PACKAGE}.ValidatingAdmission{plural}"]
        await registry.create(USER, obj, WriteOptions())
        await eventually(lambda registry=registry: len(registry.cache) == 1)


async def _unbind(apiserver: Apiserver) -> None:
    from steersman.meta.v1.options_pb2 import DeleteOptions

    for plural in ("Policies", "PolicyBindings"):
        registry = apiserver.registries[f"{PACKAGE}.ValidatingAdmission{plural}"]
        await registry.delete(USER, "", "bench", DeleteOptions())
        await eventually(lambda registry=registry: len(registry.cache) == 0)


async def _write_us(apiserver: Apiserver) -> float:
    """Return the time that a write spends in admission."""
    registry = apiserver.registries["steersman.apps.v1.Deployments"]
    obj = codec.decode_object(yaml.safe_load(DEPLOYMENT))
    best = float("inf")
    for _ in range(ROUNDS):
        began = time.process_time()
        for _ in range(WRITES):
            await registry.admit(WriteAttributes(registry.kind, CREATE, USER, obj))
        best = min(best, (time.process_time() - began) / WRITES * 1e6)
    return best
