"""Drop-ins for containerd, checked by the real one."""

import tomllib
from ipaddress import IPv4Address

import pytest

from component_base.registries import Registries
from host.machine import Machine
from host.runtime import containerd, drop_ins, toml_settings
from host.runtime.toml_settings import CRI

TABLE = '[plugins."io.containerd.grpc.v1.cri"'
RUNTIME = f"""version = 2
{TABLE}.containerd]
default_runtime_name = "gpu"
{TABLE}.containerd.runtimes.gpu]
runtime_type = "io.containerd.runc.v2"
container_annotations = [
  "gpu.test/*",
]
"""


def configure(home):
    node = Machine("a", IPv4Address("127.0.0.1"), home)
    return containerd.configure(
        node, lower_oom_score=False, registries=Registries(), overrides=drop_ins.read(home / "d")
    )


@pytest.fixture
def home(tmp_path):
    (tmp_path / "d").mkdir()
    configure(tmp_path)
    return tmp_path


@pytest.mark.root
def test_files_are_merged_key_by_key_in_the_order_of_their_names(home):
    before = toml_settings.parse((home / "containerd.toml").read_text())
    (home / "d/1.toml").write_text(f"{RUNTIME}{TABLE}]\nmax_concurrent_downloads = 1")
    (home / "d/2.toml").write_text(f"{TABLE}]\nmax_concurrent_downloads = 2")
    assert configure(home)
    assert not configure(home)
    after = toml_settings.parse((home / "containerd.toml").read_text())
    assert after[*CRI, "max_concurrent_downloads"] == 2
    assert [key[-1] for key in before if before[key] != after[key]] == ["default_runtime_name"]


@pytest.mark.root
@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        (f"{RUNTIME}oops", "9: Expected '='"),
        ("\nroot = \n", "2: Invalid value"),
        ("version = 3", "1: version: expected version 2"),
        ('# Elsewhere\r\nroot = "/srv"\r\n', "2: root: Steersman depends on"),
        ('imports = [\n"more.toml"]', "1: imports: "),
        (f"{RUNTIME}options.SystemdCgroup = true", "9: SystemdCgroup: must be false"),
        (f'{RUNTIME}options.BinaryName = "/absent"', "9: BinaryName: the program /absent is not installed"),
        (f"{RUNTIME}pod_annotations = 5\ncni_max_conf_num = 1", "9: pod_annotations: containerd refuses it"),
        (f'{TABLE}.containerd]\ndefault_runtime_name = "gpu"', "2: default_runtime_name: containerd refuses it"),
        (f"{TABLE}]\nmax_concurent_downloads = 2", "2: max_concurent_downloads: this version of containerd has no"),
        ('grpc = "x"', "1: grpc: containerd refuses it"),
    ],
    ids=lambda text: text[-20:],
)
def test_a_broken_file_is_refused_with_its_line_and_nothing_is_written(home, text, complaint):
    before = (home / "containerd.toml").read_text()
    (home / "d/broken.toml").write_text(text)
    with pytest.raises(drop_ins.DropInError, match=f"d/broken.toml:{complaint}"):
        configure(home)
    assert (home / "containerd.toml").read_text() == before


def test_all_kinds_of_values_are_written_as_they_were_read():
    text = 'a = 1.5\n"b.c" = "\\"\\\\\\n\\u007f🚀"\n[[d.e]]\nf = [true, 2]\ng.h = 2020-01-01T00:00:00Z\n[d.i]\nj = []'
    assert tomllib.loads(toml_settings.render(toml_settings.parse(text))) == tomllib.loads(text)
