"""A home lab that Flux keeps as a git repository says. The tests are the steps of one story, and need this order."""

import json
import re
import shutil
import subprocess
from pathlib import Path
from urllib.parse import quote

import pytest

from tests.e2e.cluster import world
from tests.operators import gitops_images
from tests.operators.gitops_images import directory_of
from tests.support.eventually import eventually_sync
from tests.support.lab_kubectl import kubectl_of

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.sequential, pytest.mark.timeout(3600)]

MANIFESTS = Path(__file__).with_name("gitops")
FLUX = "--namespace=flux-system"
WITHIN_S = 600
# A series that each job of Prometheus must have.
SERIES = {
    "apiserver": "apiserver_calls_total",
    "kubelet": "kubelet_volume_stats_used_bytes",
    "cadvisor": "container_cpu_usage_seconds_total",
    "proxy": "container_cpu_usage_seconds_total",
    "resource": "pod_memory_working_set_bytes",
    "probes": "prober_probe_total",
    "kube-state-metrics": "kube_ingress_info",
}


class HomeLab:
    def __init__(self, kubectl):
        self.kubectl = kubectl
        self.lab = kubectl.lab
        self.files = self.lab.folder / "gitops"
        self.repository = self.files / "repository"

    def copy_manifests(self):
        shutil.copytree(MANIFESTS, self.files)
        for name in ("source-controller", "kustomize-controller"):
            # Not `default`, which names outside URLs.
            for part in ("crd", "rbac", "manager"):
                stock = directory_of(f"github.com/fluxcd/{name}") / "config" / part
                shutil.copytree(stock, self.files / "bootstrap" / name / part)
        infrastructure = self.repository / "infrastructure"
        module = directory_of("github.com/cloudnative-pg/cloudnative-pg")
        release = module / "releases" / f"cnpg-{module.name.partition('@v')[2]}.yaml"
        shutil.copy(release, infrastructure / "cloudnative-pg.yaml")
        stock = directory_of("k8s.io/kube-state-metrics/v2") / "examples" / "standard"
        shutil.copytree(stock, infrastructure / "kube-state-metrics")

    def install_flux(self):
        self.kubectl("apply", "--server-side", "-k", self.files / "bootstrap")
        self.wait(lambda: self.lab.json(FLUX, "pod/git")["status"].get("containerStatuses", [{}])[0].get("ready"))
        self.kubectl("apply", "-f", self.files / "sync.yaml")

    def wait(self, predicate):
        try:
            return eventually_sync(predicate, WITHIN_S, poll_s=3)
        except BaseException as error:
            error.add_note(self.lab.run("get", "-A", "gitrepositories,kustomizations,pods,pvc").out)
            raise

    def edit(self, name, old, new):
        path = self.repository / name
        assert old in path.read_text()
        path.write_text(path.read_text().replace(old, new))

    def commit(self):
        """Commit the files, and wait until Flux has applied them all."""
        files = subprocess.check_output(["tar", "-c", "-C", self.repository, "."])
        script = "cd /srv/home && tar -x && git add . && git commit -q --allow-empty -m change && git rev-parse HEAD"
        revision = self.kubectl("exec", "-i", FLUX, "git", "--", "sh", "-c", script, stdin=files).decode().strip()

        def applied():
            return {
                each.get("status", {}).get("lastAppliedRevision") for each in self.lab.items(FLUX, "kustomizations")
            }

        self.wait(lambda: applied() == {f"main@sha1:{revision}"})

    def suspend(self, is_suspended):
        patch = json.dumps({"spec": {"suspend": is_suspended}})
        self.kubectl("patch", FLUX, "kustomization/shop", "--type=merge", "-p", patch)

    def curl(self, *words):
        return self.lab.inside(self.lab.lab.nodes[0], "curl", "-sf", "--noproxy", "*", "-m", "20", *words).out.strip()

    def orders(self, new=""):
        """Return the shop's page through the ingress, after a new order if one is given."""
        return self.curl("-HHost: shop.test", f"http://{self.lab.lab.control.address}/cgi-bin/orders?{new}")

    def query(self, expression):
        address = self.lab.json("service/prometheus")["spec"]["clusterIP"]
        answer = self.curl(f"http://{address}/api/v1/query?query={quote(expression)}")
        return json.loads(answer)["data"]["result"] if answer else []

    def delete_namespace(self):
        uid = self.lab.json("namespace/shop")["metadata"]["uid"]
        self.kubectl("delete", "namespace/shop", "--wait=false")
        self.wait(lambda: uid not in {each["metadata"]["uid"] for each in self.lab.items("namespaces")})


@pytest.fixture(scope="module")
def kubectl():
    with world(nodes=1) as lab:
        lab.up("--nodes", "1", "--patient", "--addons", "kube-api,ingress")
        with kubectl_of(lab) as run:
            yield run


@pytest.fixture(scope="module")
def home(kubectl):
    for archive in gitops_images.build():
        assert kubectl.lab.run("image", "load", "--name", kubectl.lab.name, str(archive), timeout_s=900).code == 0
    made = HomeLab(kubectl)
    made.copy_manifests()
    made.install_flux()
    return made


def test_flux_brings_up_a_database_and_an_application_behind_the_ingress(home):
    home.commit()
    home.wait(lambda: home.orders() == "first:")
    assert home.orders("tea") == "first: tea"


def test_prometheus_has_all_targets_up(home):
    home.wait(lambda: {each["metric"]["job"] for each in home.query("min by (job) (up) == 1")} == SERIES.keys())
    for job, name in SERIES.items():
        home.wait(lambda job=job, name=name: home.query(f'{name}{{job="{job}"}} > 0'))
    assert not re.findall(rb".*Failed to watch.*", home.kubectl("logs", "-nkube-system", "deploy/kube-state-metrics"))


def test_a_commit_upgrades_a_definition_and_the_application(home):
    before = home.lab.json("-nshop", "offer/tea")
    home.edit("definitions/offers.yaml", "discount: {type: integer}", "discount: {x-kubernetes-int-or-string: true}")
    home.edit("shop/shop.yaml", "discount: 10", "discount: 15%")
    home.edit("shop/shop.yaml", "value: first", "value: second")
    home.commit()
    after = json.loads(home.kubectl("get", "-nshop", "offer/tea", "-ojson"))
    assert (after["metadata"]["uid"], after["spec"]) == (before["metadata"]["uid"], {"item": "tea", "discount": "15%"})
    home.wait(lambda: len(home.lab.items("-nshop", "pods", "-lapp=shop")) == 1 and home.orders() == "second: tea")
    assert home.orders("milk") == "second: milk tea"


def test_the_deleted_namespace_comes_back_with_its_rows(home):
    home.delete_namespace()
    # Flux is faster than the user, and makes an empty shop. The steps from here on follow docs/from-k3s.md.
    home.wait(lambda: home.orders() == "second:")
    [change] = re.findall(r"^(\d+) .* deleted ", home.lab.steer("undo", "--list", "namespace/shop"), re.M)
    home.suspend(True)
    home.delete_namespace()
    home.lab.steer("undo", change, "--yes", f"--timeout={WITHIN_S}s")
    home.suspend(False)
    home.wait(lambda: home.orders() == "second: milk tea")

    home.edit("shop/shop.yaml", "value: second", "value: third")
    home.commit()
    home.wait(lambda: home.orders() == "third: milk tea")


def test_every_object_fits_the_types_that_argo_cd_takes_from_openapi(home):
    program = gitops_images.build_check("openapi")
    done = subprocess.run([program, "-test.v"], env=home.kubectl.environment, capture_output=True, text=True)
    assert "--- PASS" in done.stdout, done.stdout + done.stderr


def test_the_install_check_of_cert_manager_names_each_missing_part_and_then_passes(kubectl):
    lab = kubectl.lab
    program = gitops_images.build_check("certmanager")
    kubectl("create", "serviceaccount", "check")
    kubectl("create", "clusterrolebinding", "check", "--clusterrole=cluster-admin", "--serviceaccount=default:check")
    server = {"server": f"https://{lab.lab.control.address}:6445", "certificate-authority": str(lab.lab.pki / "ca.crt")}
    config = {
        "clusters": [{"name": "lab", "cluster": server}],
        "users": [{"name": "lab", "user": {"token": kubectl("create", "token", "check").decode().strip()}}],
        "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "lab"}}],
        "current-context": "lab",
    }
    path = lab.folder / "check.config"
    path.write_text(json.dumps(config))

    def check(name):
        # The webhook's address is on the loopback of the apiserver.
        done = lab.inside(
            lab.lab.control, "env", f"KUBECONFIG={path}", program, "-test.v", f"-test.run={name}", timeout_s=WITHIN_S
        )
        assert f"--- PASS: {name}" in done.out, done.out + done.err

    check("TestWithoutDefinitions")
    kubectl("create", "-f", directory_of("github.com/cert-manager/cert-manager") / "deploy" / "crds")
    check("TestWithDefinitions")
