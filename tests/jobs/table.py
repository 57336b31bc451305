"""The jobs. A test belongs to the first one that matches it. No job takes every `long` test: name its directory."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Job:
    """Tests that one run of pytest can take, with the programs that `./dev` sets up for them.

    Attributes:
        paths: files and directories below tests/, separated by spaces; empty: all.
        with_any: its tests have one of these markers; empty: any.
        without: its tests have none of these markers.
    """

    name: str
    summary: str
    paths: str = ""
    with_any: str = ""
    without: str = ""
    is_in_ci: bool = False

    @property
    def roots(self):
        return [f"tests/{each}" for each in self.paths.split()] or ["tests"]

    def matches(self, path, markers):
        return (
            markers.isdisjoint(self.without.split())
            and not (self.with_any and markers.isdisjoint(self.with_any.split()))
            and any(f"{path}/".startswith(f"{root}/") for root in self.roots)
        )


def _e2e(names):
    return " ".join(f"e2e/test_{name}.py" for name in names.split())


JOBS = (
    Job("quick", "all that need neither root nor many seconds", without="long slow root", is_in_ci=True),
    Job(
        "cluster",
        "one real lab, and one node",
        _e2e("commands dns network_policies services") + " nodeagent/real_pods/test_life_cycle.py",
        without="long",
        is_in_ci=True,
    ),
    Job("dashboard", "the pages and the manual in Chromium", "dashboard docs/test_site.py", is_in_ci=True),
    Job("parity", "the same scenarios on real Kubernetes", "parity"),
    Job("conformance", "our own tests of Kubernetes' conformance behaviours", "conformance"),
    Job("machines", "stock Debian machines in QEMU; hours without KVM", "machines contract/cluster", "machines"),
    Job("compose", "a cluster of containers", "e2e/test_compose.py", "compose"),
    Job("contract", "the same commands on each kind of cluster", "contract/cluster", "root"),
    Job("operators", "other projects' programs, through kube-api", "operators"),
    Job("charts", "Helm charts, with the program helm", "cli/helm"),
    Job(
        "clients",
        "clients and resolvers in other languages, buf and h2spec",
        "clients contract/proto grpcwire/test_conformance.py addons/dns/test_clients.py",
    ),
    Job("packaging", "installers, wheels and install.sh", "packaging"),
    Job(
        "e2e",
        "whole labs, among them a lost control plane and a restored backup, and an installed machine",
        _e2e("build high_availability volume_backups tutorial listen identity tokens read_commands write_commands")
        + " host/test_reset.py",
        without="long",
        is_in_ci=True,
    ),
    Job("labs", "the other tests of whole labs: failover, volumes, addons, upgrades", "e2e"),
    Job("hosts", "installed machines: join, upgrade, recovery", "host lab operations", "e2e long"),
    Job("components", "single components with containerd or the kernel, and slow tests", without="long", is_in_ci=True),
    Job("faults", "crashes, pauses, partitions and power cuts", "faults"),
    Job(
        "exhaustive",
        "the long variants of the components' tests",
        "addons apiserver cli controllers grpcwire netproxy nodeagent rehearsal scheduler security store",
    ),
)
BY_NAME = {job.name: job for job in JOBS}


def job_of(path, markers):
    """Return the job of a test, given its file and the names of its markers; None if it has none."""
    return next((job for job in JOBS if job.matches(path, markers)), None)
