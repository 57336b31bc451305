"""The resolvers of glibc, musl and Go walk a pod's search path while the outside resolver fails."""

import asyncio
import os
import shutil
import subprocess
import sys

import pytest
from dnslib import RCODE, RR, DNSRecord
from steersman.clock import RealClock

from addons.dns.forwarder import Forwarder
from addons.dns.resolver import Resolver
from addons.dns.server import DnsServer
from addons.dns.zone import A, ResourceRecord, Zone

pytestmark = pytest.mark.root

RESOLV_CONF = """nameserver 127.0.0.1
search shop.svc.cluster.local svc.cluster.local cluster.local home.test
options ndots:5
"""
# Each program exits with 0 for a name that exists, 1 for one that does not, and 2 after a failure.
C = """#include <netdb.h>
int main(int count, char **words) {
    struct addrinfo *found;
    int error = getaddrinfo(words[1], 0, 0, &found);
    return !error ? 0 : error == EAI_NONAME ? 1 : 2;
}
"""
GO = """package main
import ("net"; "os")
func main() {
    if _, err := net.LookupHost(os.Args[1]); err != nil {
        if err.(*net.DNSError).IsNotFound { os.Exit(1) }
        os.Exit(2)
    }
}
"""
EXIT_CODES = {
    "web": 0,
    "web.shop": 0,
    "web.shop.svc": 0,
    "web.shop.svc.cluster.local": 0,
    "10-244-0-9.shop.pod.cluster.local": 0,
    "missing.shop.svc.cluster.local": 1,
    "db-0.dev.shop.svc.cluster.local": 1,
}


class FailingResolver(asyncio.DatagramProtocol):
    def connection_made(self, transport):
        self.transport = transport
        self.asked = []

    def datagram_received(self, data, address):
        response = DNSRecord.parse(data).reply()
        if response.q.qname == "www.example":
            response.add_answer(*RR.fromZone("www.example. 60 A 192.0.2.1"))
        else:
            response.header.rcode = RCODE.SERVFAIL
        self.asked.append(str(response.q.qname))
        self.transport.sendto(response.pack(), address)


async def check(program):
    _, outside = await asyncio.get_running_loop().create_datagram_endpoint(FailingResolver, ("127.0.0.2", 53))
    zone = Zone("cluster.local")
    zone.replace("web", {"web.shop.svc.cluster.local": {A: frozenset({ResourceRecord("10.96.0.7")})}})
    server = DnsServer(Resolver(zone, Forwarder(["127.0.0.2"], RealClock())))
    await server.listen("127.0.0.1", 53)

    async def resolve(name):
        return await (await asyncio.create_subprocess_exec(program, name)).wait()

    for name, code in EXIT_CODES.items():
        assert (await resolve(name), outside.asked) == (code, []), (name, outside.asked)
    assert await resolve("www.example") == 0
    assert set(outside.asked) == {"www.example."}, "it is found before the node's search domain"
    assert await resolve("outside.test") == 2


@pytest.mark.parametrize(
    ("compiler", "file", "source"),
    [
        pytest.param(["gcc"], "main.c", C, id="glibc"),
        pytest.param(["musl-gcc"], "main.c", C, id="musl"),
        pytest.param(["go", "build"], "main.go", GO, id="go", marks=[pytest.mark.long, pytest.mark.timeout(600)]),
    ],
)
def test_names_of_the_cluster_never_reach_the_outside_resolver(tmp_path, compiler, file, source):
    if shutil.which(compiler[0]) is None:
        pytest.skip(f"needs {compiler[0]}")
    (tmp_path / file).write_text(source)
    (tmp_path / "resolv.conf").write_text(RESOLV_CONF)
    subprocess.run([*compiler, "-o", "resolve", file], cwd=tmp_path, env={**os.environ, "CGO_ENABLED": "0"}, check=True)
    script = 'ip link set lo up && mount --bind "$0/resolv.conf" /etc/resolv.conf && exec "$@" "$0/resolve"'
    module = [sys.executable, "-m", "tests.addons.dns.test_clients"]
    subprocess.run(["unshare", "--net", "--mount", "sh", "-c", script, tmp_path, *module], check=True)


if __name__ == "__main__":
    asyncio.run(check(sys.argv[1]))
