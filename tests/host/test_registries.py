"""Configuration of registries: from `registries.yaml` to containerd's files."""

from __future__ import annotations

import tomllib
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from component_base import registries
from component_base.registries import ALL, Credentials, RegistriesError, Tls
from host.machine import Machine
from host.runtime import containerd

FULL = """
mirrors:
  docker.io:
    endpoint: ["https://mirror.example/v2/hub", "http://10.0.0.1:5000"]
  insecure.example:5000:
    endpoint: ["http://insecure.example:5000"]
  "*":
    endpoint: ["https://everything.example"]
configs:
  mirror.example:
    auth: {username: robot, password: 'a "quoted\\" password'}
    tls: {ca_file: /etc/ssl/mirror.crt, cert_file: /etc/ssl/me.crt, key_file: /etc/ssl/me.key}
  self-signed.example:
    tls: {insecure_skip_verify: true}
  docker.io:
    auth: {auth: bWU6c2VjcmV0}
"""


def urls(found: registries.Registries, registry: str) -> list[str]:
    return [endpoint.url for endpoint in found.endpoints(registry)]


def test_mirrors_come_before_the_registry_itself() -> None:
    found = registries.parse(FULL)
    assert urls(found, "docker.io") == [
        "https://mirror.example/v2/hub",
        "http://10.0.0.1:5000",
        "https://registry-1.docker.io",
    ]
    assert urls(found, "ghcr.io") == ["https://everything.example", "https://ghcr.io"]
    assert urls(found, "insecure.example:5000") == ["http://insecure.example:5000"], "never with TLS"
    assert found.configs["registry-1.docker.io"].credentials == Credentials("me", "secret")


def test_a_name_on_the_loopback_means_its_mirrors_alone() -> None:
    found = registries.parse("mirrors: {'localhost:5000': {endpoint: ['http://10.0.0.1:5000']}}")
    assert urls(found, "localhost:5000") == ["http://10.0.0.1:5000"]
    assert urls(found, "localhost:5001") == ["http://localhost:5001"]


def test_a_cache_is_asked_first_for_every_registry() -> None:
    found = registries.parse(FULL).with_mirror(ALL, "https://cache", Tls())
    for registry in ("docker.io", "ghcr.io", "insecure.example:5000"):
        assert urls(found, registry)[0] == "https://cache"
        assert len(urls(found, registry)) == len(urls(registries.parse(FULL), registry)) + 1


def test_containerd_gets_a_file_for_each_registry() -> None:
    files = {name: tomllib.loads(text) for name, text in containerd.hosts_files(registries.parse(FULL)).items()}
    assert set(files) == {"_default", "docker.io", "insecure.example_5000_", "mirror.example", "self-signed.example"}
    pull = ["pull", "resolve"]
    assert files["docker.io"] == {
        "server": "https://registry-1.docker.io",
        "host": {
            "https://mirror.example/v2/hub": {
                "capabilities": pull,
                "override_path": True,
                "ca": "/etc/ssl/mirror.crt",
                "client": [["/etc/ssl/me.crt", "/etc/ssl/me.key"]],
            },
            "http://10.0.0.1:5000": {"capabilities": pull},
        },
    }
    assert files["self-signed.example"]["skip_verify"] is True
    assert files["_default"] == {"host": {"https://everything.example": {"capabilities": pull}}}
    assert files["insecure.example_5000_"] == {"server": "http://insecure.example:5000", "host": {}}


def test_credentials_are_quoted_in_containerds_configuration(tmp_path: Path) -> None:
    node = Machine("n1", IPv4Address("10.0.0.1"), tmp_path)
    given = registries.parse(FULL)
    assert containerd.configure(node, lower_oom_score=True, registries=given)
    assert not containerd.configure(node, lower_oom_score=True, registries=given), "no restart without a change"
    written = tmp_path / "containerd.toml"
    assert written.stat().st_mode & 0o077 == 0
    registry = tomllib.loads(written.read_text())["plugins"]["io.containerd.grpc.v1.cri"]["registry"]
    assert registry["configs"]["mirror.example"]["auth"] == {"username": "robot", "password": 'a "quoted\\" password'}
    assert {path.name for path in Path(registry["config_path"]).iterdir()} == set(containerd.hosts_files(given))

    assert containerd.configure(node, lower_oom_score=True, registries=registries.Registries())
    assert not list(Path(registry["config_path"]).iterdir()), "files of removed registries are deleted"


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("mirrors: [", "not valid YAML"),
        ("- docker.io", "must be a mapping with the keys mirrors, configs"),
        ("mirror: {}", "unknown key 'mirror'; did you mean 'mirrors'?"),
        (
            "mirrors: {docker.io: {endpoints: []}}",
            "mirrors.docker.io: unknown key 'endpoints'; did you mean 'endpoint'?",
        ),
        ("mirrors: {docker.io: {endpoint: [mirror.example]}}", "'mirror.example' is not a URL"),
        ("mirrors: {docker.io: {endpoint: ['https://me:pw@mirror.example']}}", "is not a URL"),
        ('mirrors: {docker.io: {endpoint: ["https://a\\"]\\nskip_verify=true"]}}', "is not a URL"),
        ("mirrors: {docker.io: {rewrite: {'(.*)': 'hub/$1'}}}", "put the prefix into the endpoint"),
        ("mirrors: {../../etc: {endpoint: []}}", "'../../etc' is not a host name"),
        ('configs: {"a\\"]": {auth: {username: a, password: b}}}', "is not a host name"),
        ("configs: {a.b: {auth: {username: me, password: 123}}}", "password must be text; put it in quotes"),
        ("configs: {a.b: {auth: {username: me}}}", "needs username and password"),
        ("configs: {a.b: {auth: {auth: '%'}}}", "'username:password' in base64"),
        ('configs: {a.b: {auth: {username: "a\\nb", password: c}}}', "username contains control characters"),
        ("configs: {a.b: {tls: {insecure_skip_verify: 'no'}}}", "must be true or false"),
        ("configs: {a.b: {tls: {ca_file: ca.crt}}}", "must be an absolute path"),
        ("configs: {a.b: {tls: {cert_file: /a.crt}}}", "must be given together"),
    ],
)
def test_invalid_configurations_are_refused_with_their_position(text: str, error: str) -> None:
    with pytest.raises(RegistriesError) as caught:
        registries.parse(text, "/etc/registries.yaml")
    assert str(caught.value).startswith("/etc/registries.yaml")
    assert error in str(caught.value)


def test_missing_files_are_named(tmp_path: Path) -> None:
    with pytest.raises(RegistriesError, match=r"cannot read .*: No such file"):
        registries.read(tmp_path / "registries.yaml")
    (tmp_path / "registries.yaml").write_text(f"configs: {{a.b: {{tls: {{ca_file: {tmp_path}/ca.crt}}}}}}")
    with pytest.raises(RegistriesError, match=r"configs.a.b.tls.ca_file: .*/ca.crt does not exist"):
        registries.read(tmp_path / "registries.yaml")
