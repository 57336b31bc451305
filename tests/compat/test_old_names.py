"""Old names behave as in their release, warn at the caller's line, and stay out of sight."""

import asyncio
import importlib
import pkgutil
import re
import subprocess
import sys
import warnings
from contextlib import contextmanager
from types import ModuleType
from unittest import mock

import numpy as np
import pytest
import steersman
from steersman import config, errors, testing, until
from steersman.core.v1 import ConfigMap, Pod, PodBindManyRequest
from steersman.deprecated import names
from steersman.pods import PodClient

from nodeagent import flags
from scheduler.columns.taints import NodeTaint
from scheduler.model.pod import PodReader
from scheduler.model.reasons import Reasons
from scheduler.plugins.checked_plugin import CheckedPlugin
from scheduler.plugins.plugin import POD_ADDED, Plugin
from tests.support.control_plane import plane_in_thread
from tools.compat.python_api import public_modules
from tools.releases import ROOT

OLD_NAMES = [name for name in (*names.RENAMED, *names.ADAPTERS) if "." not in name.partition(":")[2]]
OLD_MEMBERS = [name for name in (*names.RENAMED, *names.ADAPTERS) if "." in name.partition(":")[2]]


def is_public(name):
    """Return whether a dotted name is a public module, or a name in one."""
    module = name if isinstance(pkgutil.resolve_name(name), ModuleType) else name.rpartition(".")[0]
    return "._" not in name and (module in public_modules(ROOT) or bool(re.fullmatch(r"steersman\.\w+\.v\d", module)))


def internal_names(warning):
    """Return the internal names that the text of a warning recommends."""
    named = re.findall(r"\b(?:steersman|scheduler|component_base)(?:\.\w+)+", warning.rpartition("; use ")[2])
    return [name for name in named if not is_public(name)]


@contextmanager
def warns(new_form):
    """Expect deprecation warnings with public advice, all at a line of this file, and one that names the new form."""
    with pytest.warns(DeprecationWarning, match=f"deprecated; use .*{new_form}") as caught:
        yield
    assert {each.filename for each in caught if each.category is DeprecationWarning} == {__file__}
    assert not [name for each in caught for name in internal_names(str(each.message))]


def quietly(name):
    with warnings.catch_warnings(action="ignore"):
        return pkgutil.resolve_name(name)


def python(text, *flags):
    return subprocess.run([sys.executable, *flags, "-c", text], capture_output=True, text=True)


def pod(name, **spec):
    return Pod(metadata={"name": name}, spec={"containers": [{"name": "main", "image": "web:1"}], **spec})


@pytest.fixture(scope="module")
def configuration():
    with plane_in_thread("apiserver") as path:
        yield path


@pytest.mark.parametrize("name", OLD_NAMES)
def test_an_old_name_warns_and_is_not_listed(name):
    module, attribute = quietly(name.partition(":")[0]), name.partition(":")[2]
    with warns(""):
        found = getattr(module, attribute)
    assert found is pkgutil.resolve_name(names.RENAMED.get(name) or names.ADAPTERS[name][0])
    assert attribute not in dir(module)


@pytest.mark.parametrize("name", OLD_MEMBERS)
def test_an_old_member_is_in_its_class_and_not_listed_for_instances(name):
    class_name, _, member = name.rpartition(".")
    owner = pkgutil.resolve_name(class_name)
    assert member in vars(owner)
    assert member not in dir((tuple if issubclass(owner, tuple) else object).__new__(owner))


@pytest.mark.parametrize("name", names.MODULES)
def test_an_old_module_warns_at_its_import(name, monkeypatch):
    importlib.import_module(name.rpartition(".")[0])
    monkeypatch.delitem(sys.modules, name, raising=False)
    with warns(""):
        importlib.import_module(name)


@pytest.mark.parametrize(
    ("old", "new"),
    [*names.MOVED.items(), ("steersman.cel.functions.lists", "steersman.rules.cel.functions.lists")],
)
def test_a_moved_module_warns_and_has_the_same_objects(old, new, monkeypatch):
    quietly(old.rpartition(".")[0])
    monkeypatch.delitem(sys.modules, old, raising=False)
    with warns(names.PUBLIC_FORMS.get(new, "docs/sdk/public-api.md")):
        module = importlib.import_module(old)
    public = {name: value for name, value in vars(importlib.import_module(new)).items() if not name.startswith("_")}
    assert all(getattr(module, name) is value for name, value in public.items())


def test_the_advice_for_old_members_and_arguments_is_public():
    texts = [entry[-1] for entry in (*names.ADAPTERS.values(), *names.CALLS.values())]
    assert not [name for text in texts for name in internal_names(text)]
    assert not [name for name in OLD_MEMBERS if not is_public(name.rpartition(".")[0].replace(":", "."))]
    assert not [new for new in names.RENAMED.values() if new.startswith("_")]


def test_a_program_shows_the_warnings_with_its_own_lines():
    done = python(
        "import steersman\n"
        "from steersman import Runtime\n"
        "steersman.runtime.main\n"
        "import steersman.finalizers\n"
        "from steersman import finalizers; finalizers.add\n"
        "from scheduler.pod import Template\n"
    )
    assert done.stderr.replace("DeprecationWarning: ", "").splitlines() == [
        "<string>:2: steersman.Runtime is deprecated; use steersman.Manager",
        "<string>:3: steersman.runtime is deprecated; use steersman.controller.manager",
        "<string>:3: steersman.runtime.main is deprecated; use steersman.run_controller",
        "<string>:4: steersman.finalizers is deprecated; use steersman.controller.finalizers",
        "<string>:6: scheduler.pod is deprecated; use scheduler.model.pod",
    ]


def test_todays_programs_load_no_adapter_and_get_no_warning():
    done = python(
        "import sys, steersman\n"
        "loaded = lambda: print(*sorted(m.rpartition('.')[2] for m in sys.modules if '.deprecated.' in m))\n"
        "loaded()\n"
        "from steersman import *\n"
        "import scheduler.bootstrap\n"
        "loaded()\n",
        "-Werror::DeprecationWarning:__main__",
    )
    assert done.stdout.splitlines() == ["names", "classes names warning"], done.stderr


@pytest.mark.parametrize(("module", "name"), [("steersman", "nothing"), ("steersman.until", "nothing")])
def test_unknown_names_and_modules_are_errors_as_before(module, name):
    with pytest.raises(AttributeError, match=f"module '{module}' has no attribute '{name}'"):
        getattr(importlib.import_module(module), name)
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module(f"{module}.{name}")


def test_a_users_package_scheduler_gets_no_old_modules(tmp_path, monkeypatch):
    (tmp_path / "scheduler").mkdir()
    (tmp_path / "scheduler" / "__init__.py").touch()
    monkeypatch.chdir(tmp_path)
    assert python("import steersman, scheduler.pod").stderr.endswith("No module named 'scheduler.pod'\n")


def test_mocks_of_the_client_keep_their_coroutines():
    assert isinstance(mock.create_autospec(PodClient, instance=True).exec, mock.AsyncMock)


@pytest.mark.parametrize("module", ["steersman.client", "steersman.sync"])
async def test_old_forms_of_connect(module, configuration):
    module = importlib.import_module(module)
    with warns(r"connect\(source=\)"):
        first = module.connect(path=configuration, namespace="kube-public")
    with warns("connect"):
        second = module.connect_to(context=config.load(configuration))
    for api, namespace in ((first, "kube-public"), (second, "default")):
        assert api.namespace == namespace
        with warns("list_with_revision"):
            listed = api.namespaces.list_at(field_selector=f"metadata.name={namespace}")
        [found], revision = listed if isinstance(listed, tuple) else await listed
        assert int(revision) >= int(found.metadata.resource_version)
        with warns("events_v1"):
            assert api.events_events is api.events_v1
        if (closing := api.close()) is not None:
            await closing


async def test_a_client_that_is_not_patient_does_not_wait(tmp_path, configuration):
    context = config.load(configuration)
    nowhere = config.Context("none", f"unix:{tmp_path}/none", "apiserver", context.authority)
    async with steersman.connect(nowhere) as api:
        with warns("wait_for_server"):
            api.patient = False
            assert api.patient is False
        with pytest.raises(errors.Unavailable):
            await asyncio.wait_for(api.pods.get("web"), 20)


def test_waiting_until_gone_returns_none_and_until_deleted_the_object(configuration):
    with warns("until.deleted"):
        gone = until.gone()
    with steersman.sync.connect(configuration) as api:
        made = api.configmaps.create(ConfigMap(metadata={"name": "brief"}))
        assert api.configmaps.wait(made, gone | until.exists(), timeout_s=30) == made
        api.configmaps.delete(made)
        assert api.configmaps.wait(made, until.exists() | gone, timeout_s=30) is None
        assert api.configmaps.wait(made, until.deleted(), timeout_s=30).metadata.name == "brief"


async def test_bind_many_takes_messages(configuration):
    def request(name):
        return PodBindManyRequest(bind={"namespace": "default", "name": name, "node_name": "n1"})

    async def requests():
        yield request("first")

    async with steersman.connect(configuration) as api:
        for name in ("first", "second"):
            await api.pods.create(pod(name))
        with warns("api.pods.rpc.bind_many"):
            assert len([response async for response in api.pods.bind_many(requests())]) == 1
        with steersman.sync.connect(configuration) as blocking, warns("bindings"):
            assert len(list(blocking.pods.bind_many([request("second")]))) == 1
        assert [each.spec.node_name for each in await api.pods.list()] == ["n1", "n1"]


async def test_a_runtime_gives_keys_without_an_annotation_and_elects_in_the_clients_namespace(configuration):
    runtime_class, terms = quietly("steersman:Runtime"), quietly("steersman.election:Terms")
    seen = asyncio.Queue()
    async with steersman.connect(configuration, namespace="kube-public") as api:
        runtime = runtime_class(api, "old", election=terms(lease_s=20))
        runtime.reconciler(ConfigMap, label_selector="old=yes")(lambda key: seen.put(key))
        async with runtime:
            await api.configmaps.create(ConfigMap(metadata={"name": "it", "labels": {"old": "yes"}}))
            assert await seen.get() == ("kube-public", "it")
            await api.configmaps.delete("it")
            assert await seen.get() == ("kube-public", "it")
            assert (await api.leases.get("old")).spec.lease_duration_seconds == 20


async def test_a_hollow_node_is_made_without_an_identity():
    hollow_node = quietly("steersman.testing:HollowNode")
    async with testing.control_plane("apiserver") as plane:
        assert isinstance(await plane.node("n1"), hollow_node)
        with warns("ControlPlane.node"):
            node = hollow_node(plane.api, plane.api, "n2", plane.clock, {}, iter(["198.18.0.9"]))
        async with node:
            await plane.api.pods.create(pod("web", node_name="n2"))
            assert (await plane.api.pods.wait("web", until.ready(), timeout_s=30)).status.pod_ip == "198.18.0.9"


def test_the_scheduler_uses_the_old_members_of_a_plugin():
    with warns("prefilter_rows"), warns("requeue_on"):

        class Old(Plugin):
            helped_by = frozenset({POD_ADDED})

            def candidates(self, pod, cluster):
                assert super().candidates(pod, cluster) is None
                fits = pod.demand.amount("cpu") == 250 and pod.tolerances[0].tolerates(NodeTaint("a", "", "NoSchedule"))
                return np.array([1] if fits else [], np.intp)

    message = pod("web", tolerations=[{"key": "a", "operator": "Exists"}])
    message.spec.containers[0].resources.requests["cpu"] = "250m"
    checked = CheckedPlugin(Old(Reasons()))
    assert checked.requeue_on == {POD_ADDED}
    with warns(""):
        assert checked.prefilter_rows(PodReader().template(message), mock.Mock(height=2)).tolist() == [1]


def test_a_later_plugin_may_use_an_old_name_for_something_else():
    class Later(Plugin):
        def candidates(self):
            return "its own"

    class WithAttribute(Plugin):
        def __init__(self, reasons):
            super().__init__(reasons)
            self.candidates = ["n1"]

    for plugin in (Later(Reasons()), WithAttribute(Reasons())):
        assert plugin.prefilter_rows(None, None) is None


def test_the_node_agent_takes_its_old_flag_and_does_not_show_it():
    parser = flags.parser()
    with warns("--eviction-hard"):
        arguments = parser.parse_args(["--pressure-thresholds", "memory.available<1Gi"])
    assert arguments == parser.parse_args(["--eviction-hard", "memory.available<1Gi"])
    assert "--pressure-thresholds" not in parser.format_help()
