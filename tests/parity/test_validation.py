"""Random objects and requests get the same status from kube-apiserver and from the apiserver behind kube-api.

Steersman may accept an object that Kubernetes refuses, since releases did; those are counted. No controllers run.
"""

from __future__ import annotations

import json
import os
import random
from collections import Counter
from contextlib import closing

import pytest
from steersman import kinds

from tests.parity import findings, random_requests, scenario
from tests.parity.findings import Finding
from tests.parity.mutations import Mutator
from tests.support.apiserver.server import api as api
from tests.support.apiserver.server import identities as identities
from tests.support.apiserver.server import served as served
from tests.support.eventually import eventually
from tests.support.kube_api import account_token, kube_api
from tests.support.kubernetes import KubernetesPlane

_RANGE = os.environ.get("VALIDATION_SEEDS", "0-14").split("-")
SEEDS = range(int(_RANGE[0]), int(_RANGE[-1]) + 1)
STEPS = 12
# Changes of the objects in manifests.yaml, which lead mutations to further fields.
RICH = (
    "pod {pod: {volumes: [{name: a, emptyDir: {}}, {name: b, projected: {sources: [{configMap: {name: a}}]}}]},"
    " main: {volumeMounts: [{name: a, mountPath: /a}]}}",
    "pod {main: {ports: [{containerPort: 80}], env: [{name: A}], resources: {limits: {cpu: 1}},"
    " livenessProbe: {httpGet: {port: 80}}, securityContext: {runAsUser: 1}}}",
    "pod {pod: {initContainers: [{name: a, image: a}], securityContext: {fsGroup: 1}, dnsConfig: {searches: [a]}}}",
    "pod {pod: {tolerations: [{key: a}], affinity: {podAffinity: {}, nodeAffinity: {}},"
    " topologySpreadConstraints: [{maxSkew: 1, topologyKey: a, whenUnsatisfiable: DoNotSchedule}]}}",
    "service {spec: {type: LoadBalancer, allocateLoadBalancerNodePorts: false}}",
    "service {spec: {clusterIP: None}}",
    "service {spec: {type: ExternalName, externalName: shop.example}}",
    "job {spec: {completionMode: Indexed, completions: 3, suspend: true}}",
    "limitrange {spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 8E}}]}}",
    "networkpolicy {spec: {ingress: [{ports: [{port: 80}], from: [{ipBlock: {cidr: 192.0.2.0/24}}]}]}}",
    *("site", "crd"),
)
# Kubernetes accepts these, and a few seeds do not reach them.
UNUSUAL = (
    "pod {main: {args: [null], resources: {limits: {cpu: null}}, ports: [{containerPort: 80, hostIP: a}]}}",
    "pod {main: {securityContext: {appArmorProfile: {type: Localhost, localhostProfile: /usr/bin/a}}}}",
    "service {spec: {ports: [{port: 80, targetPort: ''}]}}",
    "hpa {spec: {metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageValue: 1}}}]}}",
    "statefulset {spec: {revisionHistoryLimit: -1}}",
    "quota {spec: {hard: {hugepages-2Mi: 1Gi}}}",
    "quota {spec: {scopes: [NotTerminating], hard: {requests.shop.example/gpu: 1}}}",
    "quota {spec: {scopeSelector: {matchExpressions: [{scopeName: VolumeAttributesClass,"
    " operator: In, values: [a]}]}}}",
    "rolebinding {subjects: [{kind: ServiceAccount, name: a, namespace: $(A)}]}",
    'policy {spec: {validations: [{expression: "object.none ==\\n1"}]}}',
    "policybinding {spec: {paramRef: {name: a, namespace: A, parameterNotFoundAction: Deny}}}",
    "validatingwebhook {webhooks: [{name: a.shop.example, admissionReviewVersions: [v1beta1], sideEffects: None,"
    " clientConfig: {caBundle: Cg==, service: {namespace: A, name: A}}}]}",
    "crd {metadata: {name: sites.b.example}, spec: {group: b.example, versions: [{name: v1, served: true,"
    " storage: true, schema: {openAPIV3Schema: {type: object, readOnly: true}}}]}}",
)
IN_SEQUENCES = ("configmap", "lease", "site", "service", "deployment", "role", "pdb", "pod", "job", "endpoints", "pvc")
# Steersman has the fields of these, which Kubernetes 1.34 drops unchecked by default.
GATES = (
    *("ContainerRestartRules", "ContainerStopSignals", "CoordinatedLeaderElection", "CrossNamespaceVolumeDataSource"),
    *("DeploymentReplicaSetTerminatingReplicas", "EnvFiles", "HPAConfigurableTolerance", "HostnameOverride"),
    *("ImageVolume", "MaxUnavailableStatefulSet", "MutableCSINodeAllocatableCount", "ClusterTrustBundle"),
    *("ClusterTrustBundleProjection", "PodCertificateRequest"),
)
pytestmark = pytest.mark.timeout(3600)


@pytest.fixture(scope="module")
def kubernetes(tmp_path_factory):
    with closing(KubernetesPlane(tmp_path_factory.mktemp("kubernetes"))) as plane:
        plane.start(
            *["--allow-privileged", "--enable-priority-and-fairness=false", "--watch-cache=false"],
            *["--service-cluster-ip-range=10.96.0.0/24,fd00:96::/120", "--service-node-port-range=30000-30005"],
            "--runtime-config=api/all=true",
            "--feature-gates=" + ",".join(f"{name}=true" for name in GATES),
        )
        yield plane


class Pair:
    """Both servers, with a namespace. Answers are a status code and a body."""

    def __init__(self, connection, rest, namespace):
        self._connection = connection
        self._rest = rest
        self.namespace = namespace
        self.sides = (self.theirs, self.ours)

    async def theirs(self, method, path, body=None, media_type="application/json"):
        self._connection.request(method, path, body and json.dumps(body).encode(), {"Content-Type": media_type})
        response = self._connection.getresponse()
        data = response.read()
        return response.status, json.loads(data) if data.startswith(b"{") else {}

    async def ours(self, method, path, body=None, media_type="application/json"):
        return await self._rest(method, path, body, headers={"Content-Type": media_type})

    def manifest(self, text):
        return json.loads(json.dumps(scenario.manifest(text)).replace("$NS", self.namespace))

    def collection(self, obj):
        kind = kinds.by_api(obj["apiVersion"], obj["kind"])
        scope = f"/namespaces/{self.namespace}" if kind.namespaced else ""
        return f"/{'apis' if kind.group else 'api'}/{kind.api_version}{scope}/{kind.plural}"

    async def stored(self, obj):
        """Create an object on both sides unless it exists; return both."""
        found = []
        for side in self.sides:
            made = await side("POST", self.collection(obj), obj)
            code, body = await side("GET", f"{self.collection(obj)}/{obj['metadata']['name']}")
            assert code == 200, made
            found.append(body)
        return found

    async def once_served(self, side, path):
        async def is_served():
            return (await side("GET", path))[0] == 200

        await eventually(is_served, 60)
        return (await side("GET", path))[1]


@pytest.fixture
async def pair(kubernetes, served, api, tmp_path, request):
    async with kube_api(served, tmp_path) as rest:
        with closing(kubernetes.connect()) as connection:
            admin = rest.with_token(await account_token(api, "admin", "cluster-admin"))
            made = Pair(connection, admin, request.node.name.split("_")[1])
            for text in (
                "namespace {name: $NS}",
                "serviceaccount {name: default, automountServiceAccountToken: false}",
                "crd",
            ):
                await made.stored(made.manifest(text))
            for side in made.sides:
                await made.once_served(side, f"/apis/{made.namespace}.example/v1/sites")
            yield made


def outcome(answer):
    code, body = answer
    return "accepted" if code < 300 else f"{code} {body.get('reason', '')}"


class Tally:
    """Counts outcomes, and collects the unintended differences."""

    def __init__(self):
        self.counts = Counter()
        self._unintended = []

    def differ(self, label, seed, at, answers, shown):
        theirs, ours = (
            f"{text} {body.get('message', '')}"[:400] for text, (_, body) in zip(shown, answers, strict=True)
        )
        finding = Finding(f"seed {seed}", at, theirs, ours)
        if any(each.covers(finding) for each in findings.intended("validation")):
            label = f"{label}, listed"
        else:
            self._unintended.append(f"{label}, seed {seed}: {finding}")
        self.counts[label] += 1

    def check(self):
        print(f"\n{self.counts.total()} requests: {dict(self.counts)}")
        if self._unintended:
            pytest.fail("\n".join(self._unintended), pytrace=False)


def merge_patch(old, new):
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    return {key: merge_patch(old.get(key), new.get(key)) for key in old | new if old.get(key) != new.get(key)}


async def test_mutations_that_kubernetes_accepts_are_accepted(pair):
    tally = Tally()
    published = {}
    texts = [*scenario.bases(), *RICH]
    for seed in SEEDS:
        source = random.Random(seed)
        index = source.randrange(len(texts))
        obj = pair.manifest(texts[index])
        version = obj["apiVersion"]
        if version not in published:
            document = await pair.once_served(
                pair.theirs, f"/openapi/v3/{'apis' if '/' in version else 'api'}/{version}"
            )
            published[version] = document["components"]["schemas"]
        schema = next(each for name, each in published[version].items() if name.endswith(f".{obj['kind']}"))
        mode = source.choice(["create"] * 3 + ["update"] * 2 + ["status"] * ("status" in schema["properties"]))
        if obj["kind"] != "CustomResourceDefinition":
            obj["metadata"]["name"] = f"{mode}{index}"
        elif mode == "create":
            obj = json.loads(json.dumps(obj).replace(f"{pair.namespace}.example", "other.example"))
        if mode != "create":
            obj = (await pair.stored(obj))[0]
        first = obj
        mutator = Mutator(published[version], source)
        for _ in range(STEPS):
            changed = mutator.mutated(obj, schema, in_status=mode == "status")
            sent = ("POST", f"{pair.collection(first)}?dryRun=All", changed)
            if mode != "create":
                path = f"{pair.collection(first)}/{first['metadata']['name']}{'/status' * (mode == 'status')}"
                sent = (
                    "PATCH",
                    f"{path}?dryRun=All",
                    {"kind": first["kind"], **merge_patch(first, changed)},
                    random_requests.MERGE,
                )
            answers = [await side(*sent) for side in pair.sides]
            theirs, ours = shown = [outcome(each) for each in answers]
            if theirs == ours:
                tally.counts["both accept" if ours == "accepted" else "both refuse"] += 1
                obj = changed if ours == "accepted" else obj
            elif ours == "accepted":
                tally.counts["only Kubernetes refuses"] += 1
            else:
                label = "stricter" if theirs == "accepted" else "other status"
                tally.differ(label, seed, f"{mode} {first['kind']} {mutator.changes[0]}", answers, shown)
    tally.check()


async def test_unusual_metadata_and_specs_are_accepted(pair):
    tally = Tally()
    objects = [
        {**pair.manifest(text), "metadata": metadata}
        for text in sorted(scenario.bases().keys() - {"crd"})
        for metadata in ({"name": "a", "finalizers": ["shop.example"]}, {"name": "A:b"})
    ]
    valid = [pair.manifest(text) for text in UNUSUAL]
    for obj in objects + valid:
        answers = [await side("POST", f"{pair.collection(obj)}?dryRun=All", obj) for side in pair.sides]
        shown = [outcome(each) for each in answers]
        if shown[1] not in ("accepted", shown[0]) or (obj in valid and shown[0] != "accepted"):
            tally.differ("different", 0, f"create {obj['kind']} {obj['metadata']}", answers, shown)
    tally.check()


def summary(answer):
    code, body = answer
    if code >= 300:
        return outcome(answer) if code != 404 else "404"
    metadata = body.get("metadata", {})
    state = [
        metadata.get("labels", {}).get("a"),
        sorted(metadata.get("finalizers", [])),
        "deletionTimestamp" in metadata,
    ]
    return f"{code} {body.get('kind')} {state}"


async def test_sequences_of_requests_get_the_same_answers(pair):
    tally = Tally()
    for seed in SEEDS:
        source = random.Random(seed)
        base = pair.manifest(source.choice(IN_SEQUENCES))
        collection = pair.collection(base)
        name = f"o{seed}"
        known = [{"$UID": "none", "$NOW": "1", "$OLD": "1"} for _ in pair.sides]
        for _ in range(STEPS):
            request = random_requests.request(source, base, name)
            answers = []
            for side, values in zip(pair.sides, known, strict=True):
                text = json.dumps(request.body)
                for key, value in values.items():
                    text = text.replace(key, value)
                answers.append(
                    await side(request.method, collection + request.path, json.loads(text), request.media_type)
                )
                metadata = answers[-1][1].get("metadata", {})
                if "uid" in metadata and "dryRun" not in request.path + text:
                    values |= {"$UID": metadata["uid"], "$NOW": metadata["resourceVersion"]}
            shown = [summary(each) for each in answers]
            if shown[0] == shown[1]:
                tally.counts["equal"] += 1
                continue
            body = request.body.get("metadata", request.body) if isinstance(request.body, dict) else request.body
            at = f"{request.method} {base['kind']}{request.path} {request.media_type} {json.dumps(body)}"
            tally.differ("different", seed, at, answers, shown)
            if min(code for code, _ in answers) < 300:
                # The objects may differ from here on.
                break
        for side in pair.sides:
            await side("PATCH", f"{collection}/{name}", {"metadata": {"finalizers": None}}, random_requests.MERGE)
            await side("DELETE", f"{collection}/{name}?propagationPolicy=Background")
    tally.check()
