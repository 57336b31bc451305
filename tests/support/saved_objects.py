"""Objects that are saved and restored, or deleted and undone, in control planes in the test's process."""

from __future__ import annotations

import io
import json
from contextlib import asynccontextmanager

import yaml
from steer.undo import history_client, plan
from steer.undo.executor import execute
from steer.undo.fact_reader import FactReader
from steersman import kinds, testing
from steersman.custom_resources import discovery
from steersman.history.v1.history_pb2 import ListChangesRequest
from steersman.messages import codec

from addons.backup.model import RestoreSpec
from addons.backup.mover import objects
from addons.backup.protocol import Operation, Task
from tests.support.eventually import eventually

POD = "containers: [{name: main, image: web}]"
CLAIM = "accessModes: [ReadWriteOnce], storageClassName: '', resources: {requests: {storage: 50M}}"
TILLS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: tills.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Till, plural: tills}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
      spec: {type: object, x-kubernetes-preserve-unknown-fields: true},
      status: {type: object, properties: {sum: {type: integer}}}}}}}
"""


@asynccontextmanager
async def control_plane(*services, seed=1):
    """Run a control plane, and forget its custom kinds afterwards."""
    before = set(kinds.custom())
    try:
        async with testing.control_plane("apiserver", "controllers", *services, seed=seed) as plane:
            yield plane
    finally:
        for kind in set(kinds.custom()) - before:
            kinds.remove(kind)


def manifest(kind, name, fields="", **metadata):
    version = "example.com/v1" if kind == "Till" else kinds.by_name(kind).api_version
    return {
        "apiVersion": version,
        "kind": kind,
        "metadata": {"name": name, **metadata},
        **yaml.safe_load(f"{{{fields}}}"),
    }


def workload(kind, name, spec="", pod="", **metadata):
    template = f"template: {{metadata: {{labels: {{app: {name}}}}}, spec: {{{POD}, {pod}}}}}"
    return manifest(kind, name, f"spec: {{selector: {{matchLabels: {{app: {name}}}}}, {template}, {spec}}}", **metadata)


def volume(claim):
    """Return a PersistentVolume that is reserved for a claim of the namespace shop."""
    spec = "capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}"
    return manifest("PersistentVolume", claim, f"spec: {{{spec}, claimRef: {{namespace: shop, name: {claim}}}}}")


def owner(obj, *, controller=True):
    data = codec.encode_object(obj)
    return [
        {
            "apiVersion": data["apiVersion"],
            "kind": data["kind"],
            "name": obj.metadata.name,
            "uid": obj.metadata.uid,
            "controller": controller,
        }
    ]


async def apply(api, data):
    """Apply a manifest, by default in the namespace shop."""
    if data["kind"] == "Till":
        await eventually(lambda: discovery.load(api), 60)
    kind = kinds.by_api(data["apiVersion"], data["kind"])
    if kind.namespaced:
        data["metadata"].setdefault("namespace", "shop")
    return await api.resource(kind).apply(data, field_manager="steer")


async def save(api, *namespaces):
    file = io.BytesIO()
    await objects.save(api, namespaces, file)
    return [json.loads(line) for line in file.getvalue().splitlines()]


async def restore(api, saved, failed_claims=(), **spec):
    task = Task(Operation.RESTORE_OBJECTS, restore=RestoreSpec(**spec), objects="1234", claims=failed_claims)
    return await objects.restore(api, saved, task, lambda _: None)


def failures(result):
    return {each.object: each.message for each in result.not_restored if each.phase == "Failed"}


async def undo(api, resource, namespace, name, **filters):
    """Take back the latest change of an object, skipping conflicts; return these and the differences, by object."""
    request = ListChangesRequest(
        resource=resource, namespace=namespace, name=name, limit=1, wait_for_others=True, **filters
    )
    named = (await history_client.list_changes(api, request)).changes
    steps = plan.plan(await FactReader(api).read(named))
    conflicts = {step.key: step.note for step in steps if step.action == plan.CONFLICT}
    return {str(key): text for key, text in (conflicts | await execute(api, steps, lambda *_: None)).items()}
