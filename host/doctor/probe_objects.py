"""The objects with which `steer doctor` tries the data path.

Each node gets four pods:

    server    listens at two ports, behind a Service; a NetworkPolicy allows only the first
    client    connects to all servers and their Services, and resolves a name
    machine   in the node's own network: connects to the ports of the other machines, and reads routes and sysctls
    claim     writes to a volume

All but the server run once, and leave lines of "key result" as their termination message. That needs no exec, which
is slow on slow machines and impossible while port 10250 is closed.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from steersman.core.v1 import Namespace, PersistentVolumeClaim, Pod, Service
from steersman.networking.v1 import NetworkPolicy
from steersman.rules.pods import pod_security

from host.runtime.images import BUSYBOX

LABEL, ROLE, NUMBER = "steersman.io/doctor", "role", "number"
SERVER, CLIENT, MACHINE, CLAIM = "server", "client", "machine", "claim"
OPEN_PORT, DENIED_PORT = 8080, 8081
# Several full packets, even with jumbo frames.
LARGE_BYTES = 65536
STORAGE_CLASS, CLAIM_SIZE = "local", "8Mi"
# The pods of a doctor that was killed end after this time, and the next doctor deletes their namespace.
LIFETIME_S = 3600
OK, REFUSED, SILENT, UNROUTABLE, ALLOWED = "ok", "refused", "silent", "unroutable", "allowed"

# `probe KEY COMMAND...` repeats a command until it prints "ok", for $1 seconds: rules follow new objects with a delay.
# The uptime is the clock, because the node's time of day may be set meanwhile.
_FUNCTIONS = f"""\
now() {{ read -r up _ </proc/uptime; now=${{up%.*}}; }}
now; end=$((now + $1)); wait_s=$(($1 / 8 + 1))
report() {{ echo "$*" >>/dev/termination-log; }}
probe() {{
    key=$1; shift
    for attempt in $(seq 1000); do
        result=$("$@"); now
        [ "$result" != {OK} ] && {{ [ $now -lt $end ] || [ $attempt -lt 3 ]; }} || break
        sleep 1
    done
    report "$key $result"
}}
classify() {{
    case $1 in
        *HTTP/*|*connected*) echo {OK};;
        *refused*) echo {REFUSED};;
        *unreachable*|*"No route"*) echo {UNROUTABLE};;
        *) echo {SILENT};;
    esac
}}
get() {{ classify "$(printf 'GET / HTTP/1.0\\r\\n\\r\\n' | timeout $((wait_s * 2)) nc -w $wait_s $1 $2 2>&1)"; }}
dial() {{ classify "$(nc -w $wait_s $1 $2 -e echo connected 2>&1 && echo connected)"; }}
large() {{
    bytes=$(printf 'GET /large HTTP/1.0\\r\\n\\r\\n' | timeout $((wait_s * 2)) nc -w $wait_s $1 $2 2>/dev/null | wc -c)
    [ $bytes -gt {LARGE_BYTES} ] && echo {OK} || echo {SILENT}
}}
denied() {{ [ "$(get $1 $2)" = {OK} ] && echo {ALLOWED} || echo {OK}; }}
resolve() {{
    said=$(nslookup -type=a "$1.$(awk '$1 == "search" {{ print $2 }}' /etc/resolv.conf)" 2>&1)
    case $said in
        *"Address: $2"*) echo {OK};;
        *NXDOMAIN*|*SERVFAIL*|*REFUSED*|*"No answer"*|*Name:*) echo {REFUSED};;
        *) echo {SILENT};;
    esac
}}
route() {{ report "$1 $(ip route get $2 2>&1 | sed -n 's/.* dev \\([^ ]*\\).*/\\1/p')"; }}
setting() {{ report "$1 $(cat /proc/sys/$2 2>/dev/null || echo missing)"; }}
"""


@dataclass(frozen=True)
class Server:
    """A running server.

    Attributes:
        number: number of its node among the nodes that are tried.
        pod_address: address of the pod.
        service_address: cluster IP of its Service.
    """

    number: int
    pod_address: str
    service_address: str


def name_of(role: str, number: int) -> str:
    """Return the name of a node's object."""
    return f"{role}-{number}"


def namespace(name: str) -> Namespace:
    """Return the namespace of all probes, which allows pods in the network of their node."""
    levels = {f"{pod_security.PREFIX}{mode}": "privileged" for mode in pod_security.MODES}
    return Namespace(metadata={"name": name, "labels": {LABEL: "true", **levels}})


def policy() -> NetworkPolicy:
    """Return the policy that allows only one port of the servers."""
    made = NetworkPolicy(metadata={"name": SERVER})
    made.spec.pod_selector.match_labels[ROLE] = SERVER
    made.spec.policy_types.append("Ingress")
    made.spec.ingress.add().ports.add(protocol="TCP").port.int_val = OPEN_PORT
    return made


def service(number: int) -> Service:
    """Return the Service of a node's server."""
    made = Service(metadata={"name": name_of(SERVER, number)})
    made.spec.selector.update({ROLE: SERVER, NUMBER: str(number)})
    made.spec.ports.add(port=OPEN_PORT)
    return made


def claim(number: int) -> PersistentVolumeClaim:
    """Return the claim of a node."""
    made = PersistentVolumeClaim(metadata={"name": name_of(CLAIM, number)})
    made.spec.storage_class_name = STORAGE_CLASS
    made.spec.access_modes.append("ReadWriteOnce")
    made.spec.resources.requests["storage"] = CLAIM_SIZE
    return made


def server_pod(number: int, node: str) -> Pod:
    """Return a node's server. When its open port answers, the denied one listens too."""
    serve = f"httpd -h /tmp -p {DENIED_PORT} && exec httpd -f -h /tmp -p {OPEN_PORT}"
    return _pod(SERVER, number, node, f"head -c {LARGE_BYTES} /dev/zero >/tmp/large && {serve}", 0)


def client_pod(own: Server, node: str, servers: Iterable[Server], patience_s: int) -> Pod:
    """Return a node's client, which reports the keys pod/N, large/N, service/N, policy/N, dns and mtu."""
    lines = [f"probe dns resolve {name_of(SERVER, own.number)} {shlex.quote(own.service_address)} &"]
    lines.append("report mtu $(cat /sys/class/net/eth0/mtu)")
    for each in servers:
        address = shlex.quote(each.pod_address)
        lines += [
            f"{{ probe pod/{each.number} get {address} {OPEN_PORT}; "
            f"probe policy/{each.number} denied {address} {DENIED_PORT}; }} &",
            f"probe large/{each.number} large {address} {OPEN_PORT} &",
            f"probe service/{each.number} get {shlex.quote(each.service_address)} {OPEN_PORT} &",
        ]
    return _pod(CLIENT, own.number, node, _script(lines), patience_s)


def machine_pod(
    number: int, node: str, ports: Sequence[tuple[str, int]], servers: Iterable[Server], patience_s: int
) -> Pod:
    """Return the pod in a node's network, which reports port/N for each of `ports`, route/N, forward and bridge."""
    lines = [
        f"probe port/{index} dial {shlex.quote(address)} {port:d} &" for index, (address, port) in enumerate(ports)
    ]
    lines += [f"route route/{each.number} {shlex.quote(each.pod_address)}" for each in servers]
    lines += ["setting forward net/ipv4/ip_forward", "setting bridge net/bridge/bridge-nf-call-iptables"]
    # Open ports need no time to become so.
    made = _pod(MACHINE, number, node, _script(["end=0", *lines]), patience_s)
    made.spec.host_network = True
    return made


def claim_pod(number: int, node: str) -> Pod:
    """Return the pod that writes to a node's claim, and reports the key write."""
    script = (
        f'echo {OK} >/volume/trial && sync /volume/trial && echo "write $(cat /volume/trial)" >/dev/termination-log'
    )
    # The scheduler chooses the node of a volume, so this pod has to pass it.
    made = _pod(CLAIM, number, "", script, 0)
    term = (
        made.spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution.node_selector_terms.add()
    )
    term.match_fields.add(key="metadata.name", operator="In", values=[node])
    made.spec.volumes.add(name="volume").persistent_volume_claim.claim_name = name_of(CLAIM, number)
    made.spec.containers[0].volume_mounts.add(name="volume", mount_path="/volume")
    return made


def parse_report(message: str) -> Mapping[str, str]:
    """Return the results in a termination message, by key."""
    return {key: result for key, _, result in (line.partition(" ") for line in message.splitlines())}


def _script(lines: Iterable[str]) -> str:
    return "\n".join([_FUNCTIONS, *lines, "wait"])


def _pod(role: str, number: int, node: str, script: str, patience_s: int) -> Pod:
    made = Pod(metadata={"name": name_of(role, number), "labels": {ROLE: role, NUMBER: str(number)}})
    spec = made.spec
    spec.node_name, spec.restart_policy = node, "Never"
    spec.termination_grace_period_seconds, spec.active_deadline_seconds = 1, LIFETIME_S
    spec.automount_service_account_token = spec.enable_service_links = False
    spec.tolerations.add(operator="Exists")
    spec.containers.add(
        name=role,
        image=BUSYBOX,
        image_pull_policy="Never",
        # In a command, "$$" stands for "$", and "$(NAME)" for a variable of the container.
        command=["sh", "-c", script.replace("$", "$$"), role, str(patience_s)],
        termination_message_policy="FallbackToLogsOnError",
    )
    return made
