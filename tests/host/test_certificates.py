"""Certificates of a cluster that outlive its versions."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

from cryptography import x509
from steersman.server.pki import Authority

from component_base.certificates import renewal
from host import certificates
from host.certificates import issue
from host.plan import identities
from host.plan.cluster_settings import ClusterSettings
from host.plan.identities import IdentityFile

NOW = datetime(2026, 1, 1, tzinfo=UTC)


def test_a_server_with_a_new_name_gets_a_new_certificate(tmp_path: Path) -> None:
    authorities = {"ca": Authority.create("test", now=NOW)}

    def issued(*hosts: str) -> x509.Certificate:
        issue(tmp_path, [IdentityFile("web", "web", hosts=hosts), IdentityFile("client", "client")], authorities, NOW)
        return x509.load_pem_x509_certificate((tmp_path / "web.pem").read_bytes())

    client = issued("web", "127.0.0.1") and (tmp_path / "client.pem").read_bytes()
    first = issued("web", "127.0.0.1")
    assert issued("127.0.0.1") == first
    assert issued("web", "web.svc") != first
    assert (tmp_path / "client.pem").read_bytes() == client


def test_further_names_are_added_kept_by_a_renewal_and_removed(tmp_path) -> None:
    now = datetime.now(UTC)

    def issue(names: str) -> None:
        wanted = identities.of_control_plane(ClusterSettings(tls_san=names), ["a"])
        certificates.ensure_all({tmp_path: wanted}, "shop", "a:6443", now)

    def have_name() -> list[bool]:
        return [certificates.has_hosts(tmp_path / f"{name}.pem", ["api.test"]) for name in ("apiserver", "kube-api")]

    issue("")
    issue("api.test")
    for file in renewal.read(tmp_path, renewal.read_authorities(tmp_path)):
        renewal.renew(file, now)
    assert all(have_name())
    issue("")
    assert not any(have_name())
