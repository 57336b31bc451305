"""The conformance suite of the Gateway API, in a pod, against the ingress and through the addon kube-api.

gateway_failures.toml lists the tests that fail, with their reasons. All others of the features below must pass.
"""

import json
import re
import subprocess
import tomllib
from pathlib import Path

import pytest

from tests.e2e.cluster import world
from tests.operators.images import BUILD, HERE
from tests.support.eventually import eventually_sync
from tests.support.lab_kubectl import kubectl_of

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(3600)]

FAILURES = tomllib.loads(Path(__file__).with_name("gateway_failures.toml").read_text())
CLASS = {
    "apiVersion": "gateway.networking.k8s.io/v1",
    "kind": "GatewayClass",
    "metadata": {"name": "steersman"},
    "spec": {"controllerName": "steersman.io/ingress"},
}
# The optional features that docs/tested.md counts.
EXTENDED = (
    *("QueryParamMatching", "MethodMatching", "ResponseHeaderModification", "HostRewrite", "PathRewrite", "CORS"),
    *("PortRedirect", "SchemeRedirect", "PathRedirect", "RequestMirror", "RequestTimeout", "BackendTimeout"),
    *("303RedirectStatusCode", "307RedirectStatusCode", "308RedirectStatusCode"),
    *("BackendProtocolWebSocket", "NamedRouteRule"),
)
FLAGS = (
    "-test.v",
    "-gateway-class=steersman",
    f"-supported-features=Gateway,HTTPRoute,ReferenceGrant,{','.join(f'HTTPRoute{each}' for each in EXTENDED)}",
    "-cleanup-base-resources=false",
)


def definitions():
    """Return the directory with the definitions of the version that the suite was built with."""
    command = ["go", "list", "-m", "-f", "{{.Dir}}", "sigs.k8s.io/gateway-api"]
    return Path(subprocess.check_output(command, cwd=HERE / "go", text=True).strip()) / "config/crd/standard"


def test_exactly_the_listed_tests_fail(archives):
    with world(nodes=1) as lab:
        lab.up("--nodes", "1", "--addons", "kube-api")
        for name in ("conformance", "echo-basic"):
            lab.steer("image", "load", "--name", lab.name, str(archives[name]))
        with kubectl_of(lab) as kubectl:
            kubectl("apply", "--server-side", "-f", str(definitions()))
            kubectl("apply", "-f-", stdin=json.dumps(CLASS).encode())
            lab.steer("addons", "enable", "ingress", "--name", lab.name)
            kubectl(
                "create",
                "clusterrolebinding",
                "suite",
                "--clusterrole=cluster-admin",
                "--serviceaccount=default:default",
            )
            kubectl("run", "suite", "--image=steersman.local/conformance:1", "--restart=Never", "--", *FLAGS)
            eventually_sync(
                lambda: lab.json("pod", "suite")["status"]["phase"] in ("Succeeded", "Failed"), 3000, poll_s=2
            )
            said = kubectl("logs", "suite").decode()
    (BUILD / "gateway-conformance.log").write_text(said)
    results = {name: result for result, name in re.findall(r"--- (PASS|FAIL): TestConformance/(\w+) ", said)}
    print(f"{[*results.values()].count('PASS')} of {len(results)} tests passed")
    assert "PASS" in results.values(), said[-3000:]
    assert {name for name, result in results.items() if result == "FAIL"} == FAILURES.keys()
