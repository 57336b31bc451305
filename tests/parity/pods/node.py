"""`python -m tests.parity.pods.node kubernetes|steersman OUTPUT` records one agent's requests for pods.yaml.

The kubelet changes sysctls, cgroups and mounts where it may. So this program runs only as the first process of its own
namespaces (`ISOLATED`), and hides or write-protects those parts of the machine before it starts anything.
"""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import time
from contextlib import asynccontextmanager, closing, suppress
from pathlib import Path

import grpc
import yaml
from steersman import kinds, testing
from steersman.messages import codec

from tests.parity.pods.runtime import RecordingRuntime
from tests.support.eventually import eventually
from tests.support.kubernetes import KubernetesPlane, program

ISOLATED = ("unshare", "--net", "--mount", "--pid", "--uts", "--ipc", "--fork", "--kill-child", "--mount-proc")
OBJECTS = list(yaml.safe_load_all(Path(__file__).with_name("pods.yaml").read_text()))
PODS = [each for each in OBJECTS if each["kind"] == "Pod"]
FOLDER = Path("/run/parity")
RUNTIME = f"unix://{FOLDER}/cri.sock"
NODE, NODE_IP, CLUSTER_DNS, HTTP_PORT = "node", "192.0.2.1", "10.96.0.10", 8080
WAIT_S = 120
# The kubelet does not start with other values.
SYSCTLS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}


def _run(*command: object) -> None:
    subprocess.run(list(map(str, command)), check=True)


def isolate() -> None:
    """Write-protect /proc/sys and /sys, give the node directories of its own, and set its address."""
    assert os.getpid() == 1, f"start this program with: {' '.join(ISOLATED)}"
    for path in ("/run", "/var/lib", "/var/log"):
        _run("mount", "-t", "tmpfs", "tmpfs", path)
    _run("mount", "--bind", "/proc/sys", "/proc/sys")
    mounted = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
    for path in ("/proc/sys", *(each for each in mounted if each == "/sys" or each.startswith("/sys/fs/cgroup"))):
        _run("mount", "-o", "remount,bind,ro", path)
    (FOLDER / "host").mkdir(parents=True)
    for name, text in {**{f"/proc/sys/{key}": value for key, value in SYSCTLS.items()}, "/etc/hosts": "::1 a"}.items():
        if Path(name).exists():
            copy = FOLDER / Path(name).name
            copy.write_text(f"{text}\n")
            _run("mount", "--bind", copy, name)
    (FOLDER / "resolv.conf").write_text(
        "nameserver 192.0.2.53\nsearch a.example. b.example\noptions timeout:2 rotate\n"
    )
    _run("ip", "link", "set", "lo", "up")
    _run("ip", "address", "add", f"{NODE_IP}/24", "dev", "lo")


@asynccontextmanager
async def kubernetes():
    """Run kube-apiserver and the kubelet; yield functions that create an object and delete a pod."""
    configuration = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": RUNTIME,
        "clusterDNS": [CLUSTER_DNS],
        "clusterDomain": "cluster.local",
        "resolvConf": str(FOLDER / "resolv.conf"),
        "volumePluginDir": str(FOLDER / "plugins"),
        "enforceNodeAllocatable": [],
        "evictionHard": {"memory.available": "1"},
        "registryPullQPS": 0,
        **dict.fromkeys(("cgroupsPerQOS", "failSwapOn", "failCgroupV1", "makeIPTablesUtilChains"), False),
        **dict.fromkeys(("enableServer", "localStorageCapacityIsolation"), False),
    }
    (FOLDER / "kubelet.json").write_text(json.dumps(configuration))
    with closing(KubernetesPlane(FOLDER)) as plane:
        plane.start("--allow-privileged", "--enable-priority-and-fairness=false")

        def request(method: str, path: str, body: dict) -> None:
            # Admission refuses a pod until its caches have the classes that the pod names, also the built-in ones.
            for _ in range(120):
                with closing(plane.connect()) as connection:
                    connection.request(method, path, json.dumps(body), {"content-type": "application/json"})
                    response = connection.getresponse()
                    text = response.read()
                if response.status != 403:
                    break
                time.sleep(0.25)
            assert response.status < 300, text

        async def create(obj: dict) -> None:
            kind = kinds.by_api(obj["apiVersion"], obj["kind"])
            path = "/api/v1/namespaces/default" if kind.namespaced else f"/apis/{kind.api_version}"
            await asyncio.to_thread(request, "POST", f"{path}/{kind.plural}", obj)

        async def delete(name: str) -> None:
            await asyncio.to_thread(request, "DELETE", f"/api/v1/namespaces/default/pods/{name}", {})

        def start() -> None:
            flags = [f"--config={FOLDER / 'kubelet.json'}", f"--kubeconfig={plane.kubeconfig}"]
            plane.run(str(program("kubelet")), *flags, f"--hostname-override={NODE}", f"--node-ip={NODE_IP}")

        yield create, start, delete


@asynccontextmanager
async def steersman():
    """Run our apiserver and node agent, whose cgroups are plain directories; yield as `kubernetes` does."""
    is_unified = Path("/sys/fs/cgroup/cgroup.controllers").exists()
    _run("mount", "-t", "tmpfs", "tmpfs", "/sys/fs/cgroup")
    for name in ("cpu", "memory"):
        Path("/sys/fs/cgroup", name).mkdir()
    if is_unified:
        Path("/sys/fs/cgroup/cgroup.controllers").write_text("cpu memory")
    async with testing.control_plane("apiserver") as plane:

        async def create(obj: dict) -> None:
            made = codec.decode_object(obj)
            await plane.api.resource(type(made)).create(made)

        def start() -> None:
            flags = {
                "kubeconfig": plane.configuration(),
                "container-runtime-endpoint": RUNTIME,
                "root-dir": "/var/lib/kubelet",
                "cni-conf-dir": FOLDER / "cni",
                "resolv-conf": FOLDER / "resolv.conf",
                "node-name": NODE,
                "node-ip": NODE_IP,
                "cluster-dns": CLUSTER_DNS,
                "bind-address": "127.0.0.1:10250",
                "netproxy-address": "",
                "relist-period": "1s",
            }
            command = [sys.executable, "-m", "nodeagent", "--insecure", *(f"--{k}={v}" for k, v in flags.items())]
            # It ends with the namespace.
            subprocess.Popen(command)

        network = {"podCIDR": "192.0.2.0/24", "podCIDRs": ["192.0.2.0/24"]}
        await create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": NODE}, "spec": network})
        yield create, start, plane.api.pods.delete


def _awaited(pod: dict) -> set[str]:
    """Return the requests after which a pod is deleted."""
    found = set()
    for container in (*pod["spec"].get("initContainers", []), *pod["spec"]["containers"]):
        name = container["name"]
        found.add(f"StartContainer {name}")
        handlers = [container.get(f"{each}Probe") for each in ("startup", "readiness", "liveness")]
        for handler in filter(None, [*handlers, container.get("lifecycle", {}).get("postStart")]):
            if "exec" not in handler:
                found.add(f"GET {handler['httpGet']['path'].split('/')[2]}")
                continue
            word = handler["exec"]["command"][0]
            found |= {f"ExecSync {word} {name}", *([f"StopContainer {name}"] if word.startswith("fail") else [])}
    return found


async def play(side: str) -> dict:
    """Return the requests by pod. Those that did not come in time are under "missing"."""
    runtime, server = RecordingRuntime(FOLDER), grpc.aio.server()
    server.add_generic_rpc_handlers(runtime.handlers())
    server.add_insecure_port(RUNTIME)
    await server.start()
    await asyncio.start_server(runtime.serve_http, "0.0.0.0", HTTP_PORT)

    async def wait(name: str, requests: set[str]) -> None:
        seen = runtime.seen.setdefault(name, {})
        with suppress(AssertionError, TimeoutError):
            await eventually(lambda: requests <= seen.keys(), WAIT_S)
        if missing := requests - seen.keys():
            seen.setdefault("missing", sorted(missing))

    async with {"kubernetes": kubernetes, "steersman": steersman}[side]() as (create, start, delete):

        async def follow(pod: dict) -> None:
            name = pod["metadata"]["name"]
            await wait(name, _awaited(pod))
            await delete(name)
            if "missing" not in runtime.seen[name]:
                await wait(name, {"StopPodSandbox"})

        for each in OBJECTS:
            if each["kind"] == "Pod":
                each["spec"] |= {"nodeName": NODE, "automountServiceAccountToken": False}
            await create(each)
        start()
        await asyncio.gather(*map(follow, PODS))
    await server.stop(0)
    return runtime.seen


def main() -> None:
    side, output = sys.argv[1:]
    with Path(output).open("w") as file:
        isolate()
        try:
            json.dump(asyncio.run(play(side)), file, indent=1)
        finally:
            with suppress(FileNotFoundError):
                print((FOLDER / "kubelet.log").read_text())


if __name__ == "__main__":
    main()
