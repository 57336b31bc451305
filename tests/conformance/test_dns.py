"""Names that pods can resolve."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.conformance.behaviour import behaviour
from tests.e2e.cluster import World
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long]

CLIENT = """
apiVersion: v1
kind: Service
metadata: {name: sub}
spec: {clusterIP: None, selector: {app: dns}, ports: [{name: http, port: 80}]}
---
apiVersion: v1
kind: Pod
metadata: {name: dns, labels: {app: dns}}
spec:
  hostname: host
  subdomain: sub
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000000"]}]
"""


@pytest.fixture(scope="module")
def client(cluster: World) -> Iterator[World]:
    """Run a pod that looks names up."""
    cluster.steer("apply", "-f", "-", stdin=CLIENT)
    eventually_sync(lambda: cluster.pods("app=dns"), 60)
    yield cluster
    cluster.steer("delete", "pod/dns", "service/sub")


def lookup(cluster: World, name: str, kind: str = "A") -> str:
    """Return what nslookup says in the pod."""
    return cluster.run("exec", "dns", "--", "nslookup", f"-type={kind}", name).out


def resolves(cluster: World, name: str, address: str) -> bool:
    """Wait until a name has an address."""
    return bool(eventually_sync(lambda: address in re.findall(r"^Address: (\S+)$", lookup(cluster, name), re.M), 30))


def cluster_ip(cluster: World, name: str, *flags: str) -> str:
    return str(cluster.json("service", name, *flags)["spec"]["clusterIP"])


@behaviour("/etc/hosts entries for the cluster", real=True)
def test_the_hosts_file_has_the_pod(client: World) -> None:
    address = client.json("pod", "dns")["status"]["podIP"]
    hosts = client.steer("exec", "dns", "--", "cat", "/etc/hosts")
    assert re.search(rf"^{re.escape(address)}\s+host\.sub\.default\.svc\.cluster\.local\s+host$", hosts, re.M), hosts


@behaviour("DNS for the cluster", real=True)
def test_the_apiserver_has_a_name(client: World) -> None:
    assert resolves(client, "kubernetes.default.svc.cluster.local", cluster_ip(client, "kubernetes"))
    # Resolvers try this name first, and some give up after any other error.
    assert "NXDOMAIN" in lookup(client, "kubernetes.default.svc.cluster.local.default.svc.cluster.local.")


@behaviour("DNS for services", real=True)
def test_services_have_names(client: World) -> None:
    assert resolves(client, "web.default.svc.cluster.local", cluster_ip(client, "web"))
    assert resolves(client, "sub.default.svc.cluster.local", client.json("pod", "dns")["status"]["podIP"])
    assert "host.sub.default.svc.cluster.local" in lookup(client, "_http._tcp.sub.default.svc.cluster.local", "SRV")


@behaviour("partial qualified names for services", real=True)
def test_the_search_path_completes_names(client: World) -> None:
    for name in ("web", "web.default", "web.default.svc"):
        page = client.steer("exec", "dns", "--", "wget", "-q", "-O", "-", f"http://{name}/cgi-bin/index.cgi")
        assert "Hello from" in page


@behaviour("DNS for pods for Hostname", real=True)
def test_a_pod_with_a_hostname_has_a_name(client: World) -> None:
    address = client.json("pod", "dns")["status"]["podIP"]
    assert resolves(client, "host.sub.default.svc.cluster.local", address)


@behaviour("DNS for pods for Subdomain", real=True)
def test_a_subdomain_has_the_addresses_of_its_pods(client: World) -> None:
    assert resolves(client, "sub.default.svc.cluster.local", client.json("pod", "dns")["status"]["podIP"])


@behaviour("DNS for ExternalName services", real=True)
def test_an_external_name_is_an_alias(client: World) -> None:
    client.steer("create", "service", "externalname", "alias", "--external-name=web.default.svc.cluster.local")
    try:
        name = "alias.default.svc.cluster.local"
        eventually_sync(lambda: "web.default.svc.cluster.local" in lookup(client, name, "CNAME"), 30)
        patch = '{"spec":{"externalName":"kubernetes.default.svc.cluster.local"}}'
        client.steer("patch", "service", "alias", "-p", patch)
        eventually_sync(lambda: "kubernetes.default.svc.cluster.local" in lookup(client, name, "CNAME"), 30)
        patch = '{"spec":{"type":"ClusterIP","externalName":null,"ports":[{"port":80}]}}'
        client.steer("patch", "service", "alias", "-p", patch)
        assert resolves(client, name, cluster_ip(client, "alias"))
    finally:
        client.steer("delete", "service", "alias")


@behaviour("configurable pod DNS nameservers", real=True)
def test_a_pod_has_its_own_resolver_configuration(client: World) -> None:
    pod = """
apiVersion: v1
kind: Pod
metadata: {name: own, labels: {app: own}}
spec:
  terminationGracePeriodSeconds: 1
  dnsPolicy: None
  dnsConfig: {nameservers: [1.1.1.1], searches: [resolv.conf.local], options: [{name: ndots, value: "2"}]}
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000000"]}]
"""
    client.steer("apply", "-f", "-", stdin=pod)
    try:
        eventually_sync(lambda: client.pods("app=own"), 60)
        lines = client.steer("exec", "own", "--", "cat", "/etc/resolv.conf").splitlines()
        assert lines == ["search resolv.conf.local", "nameserver 1.1.1.1", "options ndots:2"]
    finally:
        client.steer("delete", "pod", "own")
