"""The driver qemu, as far as no machine has to boot. `./dev test-machines` has the rest."""

import base64
import io
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest
import yaml

from host.progress import Progress
from host.subprocesses import run
from lab.drivers import description
from lab.drivers.document import DocumentError
from lab.drivers.driver import DriverError
from lab.drivers.qemu import QemuDriver
from lab.qemu import accelerator, images, software
from tests.e2e.cluster import STEER


def parse(keys):
    return description.parse(yaml.safe_load(f"{{name: a, driver: qemu, {keys}}}"), Path("/labs/shop.yaml"))


def driver(keys):
    return QemuDriver(parse(keys), Path("/nonexistent"), Progress())


def test_the_file_gives_the_sizes_and_an_image_beside_it():
    settings = parse("cpus: 4, memory: 1.5Gi, disk: 30G, image: noble.img").qemu
    assert (settings.cpus, settings.memory_mib, settings.disk_bytes // 2**20) == (4, 1536, 28610)
    assert settings.image == Path("/labs/noble.img")


@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ("cpus: 0", "cpus must be 1 to 64"),
        ("memory: 2048", "memory is '2048'; it must be a quantity of at least 512Mi"),
        ("memory: 2GB", "such as 4Gi"),
        ("disk: [1]", "disk is"),
        ("image: 'https://example.invalid/a.img'", "download it first"),
        ("packages: ufw", "must be a list"),
        ("packages: ['a; b']", "must be a list of Debian packages"),
        ("packages: [ufw], image: a.img", "either image or packages"),
        ("offline: 1", "true or false"),
        ("cpu: 1", "did you mean 'cpus'"),
        ("driver: uml, cpus: 1", "unknown key 'cpus'"),
    ],
)
def test_a_wrong_value_is_refused_with_its_key(keys, reason):
    with pytest.raises(DocumentError, match=reason):
        parse(keys)


def test_a_shown_lab_is_read_as_the_same_one():
    keys = "nodes: 1, control-planes: 1, disk: 5Gi, packages: [ufw], kvm: false, offline: true, init: {patient: true}"
    assert description.parse(yaml.safe_load(driver(keys).describe()), Path("a.yaml")) == parse(keys)


def test_sizes_and_the_uplink_can_change_and_the_rest_stays():
    merged = driver("cpus: 1, disk: 5Gi, offline: true").merge(parse("memory: 4Gi, offline: false")).qemu
    assert merged.to_keys() == {"cpus": 1, "memory": "4Gi", "disk": "5Gi", "offline": False}


@pytest.mark.parametrize("keys", ["disk: 9Gi", "image: a.img", "packages: [ufw]", "cluster: false", "driver: uml"])
def test_a_change_that_needs_new_disks_is_refused(keys):
    with pytest.raises(DriverError, match=r"cannot be changed|has the driver qemu"):
        driver("nodes: 1").merge(parse(keys))


@pytest.mark.parametrize(
    ("output", "failure"),
    [
        ("Probing EDD... ok\r\nKVM internal error. Suberror: 1\nextra data[0]: 0x1", "KVM internal error. Suberror: 1"),
        ("qemu-system-x86_64: failed to initialize kvm: Busy", "qemu-system-x86_64: failed to initialize kvm: Busy"),
        ("[    0.000000] Hypervisor detected: KVM", ""),
        ("qemu-system-x86_64: cannot set up guest memory 'pc.ram': Cannot allocate memory", ""),
        ("qemu-system-x86_64: Could not open '/var/lib/steersman/lab/kvm/disk.qcow2': No such file", ""),
    ],
)
def test_only_a_failure_of_kvm_leads_to_emulation(output, failure):
    assert accelerator.failure_in(output) == failure


def test_a_failure_of_kvm_is_remembered_until_the_computer_restarts(tmp_path, monkeypatch):
    monkeypatch.setattr(accelerator, "DEVICE", Path("/dev/null"))
    assert accelerator.obstacle(tmp_path) == ""
    accelerator.remember(tmp_path, "KVM internal error")
    assert "KVM internal error" in accelerator.obstacle(tmp_path)
    [record] = tmp_path.iterdir()
    record.write_text("another boot\nKVM internal error")
    assert accelerator.obstacle(tmp_path) == ""


def test_a_missing_image_is_named_and_leaves_nothing(tmp_path):
    with pytest.raises(DriverError, match=r"cannot read the image .*/a\.img: No such file"):
        images.imported(tmp_path, tmp_path / "a.img", Progress())
    assert not [*tmp_path.iterdir()]


@pytest.mark.long
@pytest.mark.needs("qemu-utils")
def test_images_that_cannot_boot_or_refer_to_other_files_are_refused(tmp_path):
    (tmp_path / "a.img.xz").write_bytes(bytes(4096))
    run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", tmp_path / "a.img.xz", tmp_path / "overlay.img")
    for name, reason in (("a.img.xz", "no boot sector"), ("overlay.img", "not a single file")):
        with pytest.raises(DriverError, match=reason):
            images.imported(tmp_path / "store", tmp_path / name, Progress())


def test_the_code_for_machines_has_every_command_without_this_checkout(tmp_path):
    with tarfile.open(fileobj=io.BytesIO(base64.b64decode(software.code()))) as archive:
        archive.extractall(tmp_path)
    # -S leaves out the .pth files that lead to the checkout.
    packages = next(each for each in sys.path if each.endswith("site-packages"))
    program = (
        "import importlib.metadata as m, apiserver.bootstrap, nodeagent.bootstrap, store.bootstrap\n"
        "found = next(m.distributions(name='steersman-server', path=['.'])).entry_points\n"
        "print(*(each.name for each in found if each.load()))"
    )
    done = subprocess.run(
        [sys.executable, "-S", "-c", program],
        cwd=tmp_path,
        env={"PYTHONPATH": packages},
        capture_output=True,
        text=True,
    )
    assert {"init", "join", "doctor"} <= {*done.stdout.split()}, done.stderr


def test_the_command_for_the_deleted_kernel_succeeds_and_says_so():
    assert "no longer needed" in run(STEER, "lab", "kernel", "--source", "linux.tar.xz")
