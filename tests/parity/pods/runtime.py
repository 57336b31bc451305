"""A container runtime that records its requests, and runs nothing.

A real one would need the machine's cgroups. Containers whose names begin with "init" end at once, commands that begin
with "fail" fail, and only the images of present.example exist without a pull.
"""

from __future__ import annotations

import asyncio
import hashlib
import itertools
import time
from pathlib import Path

import cri
import grpc
from cri import runtime_pb2
from google.protobuf.message_factory import GetMessageClass

from tests.parity.pods import requests

POD_IP = "192.0.2.100"


class RecordingRuntime:
    """The CRI's services.

    Attributes:
        seen: by pod, the first request of each kind and subject, as plain data.
    """

    def __init__(self, image_root: Path) -> None:
        self.seen: dict[str, dict[str, object]] = {}
        self._image_root = image_root
        self._ids = (hashlib.sha256(str(number).encode()).hexdigest() for number in itertools.count())
        self._sandboxes: dict[str, cri.PodSandboxStatus] = {}
        self._containers: dict[str, tuple[str, cri.ContainerStatus]] = {}
        self._pulled: set[str] = set()

    def handlers(self) -> list[grpc.GenericRpcHandler]:
        """Return the handlers. Calls without a method of their name get an empty answer."""

        def handler(method):
            answer = GetMessageClass(method.output_type)

            async def call(request, _context):
                return answer(**getattr(self, method.name, lambda _: None)(request) or {})

            return grpc.unary_unary_rpc_method_handler(
                call, GetMessageClass(method.input_type).FromString, answer.SerializeToString
            )

        return [
            grpc.method_handlers_generic_handler(each.full_name, {one.name: handler(one) for one in each.methods})
            for each in runtime_pb2.DESCRIPTOR.services_by_name.values()
        ]

    async def serve_http(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Record a request of a probe or hook for /POD/NAME..., and fail it if NAME begins with "fail"."""
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().splitlines()
        _, pod, name, *_ = first.split()[1].split("/")
        self._record(pod, f"GET {name}", {"line": first, "headers": requests.headers(lines)})
        writer.write(b"HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n" % (500 if name.startswith("fail") else 200))
        writer.close()

    def _record(self, pod: str, subject: str, data: object) -> None:
        self.seen.setdefault(pod, {}).setdefault(subject, data)

    def _record_of(self, container_id: str, call: str, data: object) -> None:
        sandbox_id, status = self._containers[container_id]
        self._record(self._sandboxes[sandbox_id].metadata.name, f"{call} {status.metadata.name}", data)

    def Version(self, _):
        return {
            "version": "0.1.0",
            "runtime_name": "recording",
            "runtime_version": "2.0.0",
            "runtime_api_version": "v1",
        }

    def Status(self, _):
        conditions = [{"type": each, "status": True} for each in ("RuntimeReady", "NetworkReady")]
        return {"status": {"conditions": conditions}, "features": {"supplemental_groups_policy": True}}

    def ImageFsInfo(self, _):
        usage = {"timestamp": time.time_ns(), "fs_id": {"mountpoint": str(self._image_root)}}
        return {"image_filesystems": [usage | {"used_bytes": {"value": 1}, "inodes_used": {"value": 1}}]}

    def ImageStatus(self, request):
        name = request.image.image.removesuffix(":latest")
        if not name.startswith("present.example/") and name not in self._pulled:
            return None
        user = {"username": "app"} if "named" in name else {"uid": {"value": 7}} if "numbered" in name else {}
        return {"image": {"id": name, "size": 1, **user}}

    def PullImage(self, request):
        name = request.image.image.removesuffix(":latest")
        self._pulled.add(name)
        self._record(request.sandbox_config.metadata.name, f"PullImage {name}", {"auth": requests.plain(request.auth)})
        return {"image_ref": name}

    def RunPodSandbox(self, request):
        config, id = request.config, next(self._ids)
        self._record(config.metadata.name, "RunPodSandbox", requests.sandbox(request))
        options = config.linux.security_context.namespace_options
        self._sandboxes[id] = cri.PodSandboxStatus(
            id=id,
            metadata=config.metadata,
            created_at=time.time_ns(),
            network={} if options.network == cri.NODE else {"ip": POD_IP},
            linux={"namespaces": {"options": options}},
            labels=config.labels,
            annotations=config.annotations,
        )
        return {"pod_sandbox_id": id}

    def PodSandboxStatus(self, request):
        return {"status": self._sandboxes.get(request.pod_sandbox_id)}

    def ListPodSandbox(self, request):
        fields = ("id", "metadata", "state", "created_at", "labels", "annotations")
        chosen = [each for each in self._sandboxes.values() if _is_selected(each, request.filter)]
        return {"items": [{name: getattr(each, name) for name in fields} for each in chosen]}

    def StopPodSandbox(self, request):
        status = self._sandboxes[request.pod_sandbox_id]
        status.state = cri.SANDBOX_NOTREADY
        self._record(status.metadata.name, "StopPodSandbox", {})

    def CreateContainer(self, request):
        config, id = request.config, next(self._ids)
        self._containers[id] = (
            request.pod_sandbox_id,
            cri.ContainerStatus(
                id=id,
                metadata=config.metadata,
                created_at=time.time_ns(),
                image=config.image,
                image_ref=config.image.image,
                labels=config.labels,
                annotations=config.annotations,
            ),
        )
        self._record_of(id, "CreateContainer", requests.container(request))
        return {"container_id": id}

    def StartContainer(self, request):
        status = self._containers[request.container_id][1]
        status.state, status.started_at = cri.CONTAINER_RUNNING, time.time_ns()
        if status.metadata.name.startswith("init"):
            _end(status)
        self._record_of(status.id, "StartContainer", {})

    def StopContainer(self, request):
        status = self._containers[request.container_id][1]
        if status.state == cri.CONTAINER_RUNNING:
            self._record_of(status.id, "StopContainer", {"timeout": requests.grace(request.timeout)})
            _end(status)

    def ContainerStatus(self, request):
        return {"status": self._containers[request.container_id][1]}

    def ListContainers(self, request):
        fields = ("id", "metadata", "state", "created_at", "labels", "annotations", "image", "image_ref")
        return {
            "containers": [
                {"pod_sandbox_id": sandbox_id, **{name: getattr(each, name) for name in fields}}
                for sandbox_id, each in self._containers.values()
                if _is_selected(each, request.filter) and request.filter.pod_sandbox_id in ("", sandbox_id)
            ]
        }

    def RemoveContainer(self, request):
        self._containers.pop(request.container_id, None)

    def RemovePodSandbox(self, request):
        self._sandboxes.pop(request.pod_sandbox_id, None)
        self._containers = {id: each for id, each in self._containers.items() if each[0] != request.pod_sandbox_id}

    def ExecSync(self, request):
        self._record_of(
            request.container_id, f"ExecSync {request.cmd[0]}", {"cmd": [*request.cmd], "timeout": request.timeout}
        )
        return {"exit_code": int(request.cmd[0].startswith("fail"))}


def _end(status: cri.ContainerStatus) -> None:
    status.state, status.finished_at, status.reason = cri.CONTAINER_EXITED, time.time_ns(), "Completed"


def _is_selected(status, filter) -> bool:
    return (
        filter.id in ("", status.id)
        and (not filter.HasField("state") or filter.state.state == status.state)
        and all(status.labels.get(key) == value for key, value in filter.label_selector.items())
    )
