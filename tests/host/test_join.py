"""The conditions under which a machine may join: tokens, the server's certificate, and the votes in the store."""

from __future__ import annotations

import asyncio
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from steersman.server.pki import Authority

from host.membership import join, node_identities
from host.membership.discovery import WrongCluster, check_server, select_authority
from host.membership.join import JoinRefused, check_repetition
from host.membership.join_token import InvalidJoinToken, JoinToken, point
from host.membership.store_members import StoreMember, learners_to_promote
from host.settings import MachineSettings
from host.startup import StartFailed

NOW = datetime(2026, 5, 1, tzinfo=UTC)
AUTHORITY = Authority.create("cluster", now=NOW)
TOKEN = JoinToken("abcdef.0123456789abcdef", point(AUTHORITY.certificate), b"k" * 32)


def server(authority: Authority = AUTHORITY, *hosts: str) -> x509.Certificate:
    return x509.load_pem_x509_certificate(authority.issue("server", hosts=hosts or ("apiserver",), now=NOW)[0])


def test_a_token_is_one_word_that_says_everything() -> None:
    assert JoinToken.parse(f" {TOKEN}\n") == TOKEN
    node = JoinToken(TOKEN.bootstrap, TOKEN.authority)
    assert JoinToken.parse(str(node)) == node
    assert "0123456789abcdef" not in repr(TOKEN)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "does not begin"),
        ("ABCDEF.0123456789abcdef", "does not begin"),
        ("abcdef.0123456789abcdef", "ends after the bootstrap token"),
        ("abcdef.0123456789abcdef.%%%%", "not base64"),
        (str(TOKEN)[:-1], "not complete"),
        (f"{TOKEN}.{TOKEN}", "not base64"),
        ("abcdef.0123456789abcdef." + "A" * 44, "not a public key"),
    ],
)
def test_other_text_is_refused_with_the_reason(text: str, reason: str) -> None:
    with pytest.raises(InvalidJoinToken, match=reason):
        JoinToken.parse(text)


def test_only_an_apiserver_of_the_tokens_cluster_is_trusted() -> None:
    check_server(server(), TOKEN, NOW)
    with pytest.raises(WrongCluster, match="for a different cluster"):
        check_server(server(Authority.create("cluster", now=NOW)), TOKEN, NOW)
    # A node has a certificate of the same CA.
    with pytest.raises(WrongCluster, match="not an apiserver"):
        check_server(server(AUTHORITY, "n1"), TOKEN, NOW)
    with pytest.raises(WrongCluster, match="the clock here says 2028"):
        check_server(server(), TOKEN, NOW + timedelta(days=800))


@pytest.mark.parametrize(
    ("voters", "learners", "promoted"), [(1, 0, 0), (1, 1, 0), (1, 2, 2), (3, 1, 0), (2, 1, 1), (2, 2, 1), (3, 2, 2)]
)
def test_the_number_of_voters_becomes_odd(voters: int, learners: int, promoted: int) -> None:
    members = [StoreMember(str(n), f"m{n}", f"10.0.0.{n}", is_learner=n >= voters) for n in range(voters + learners)]
    found = learners_to_promote(members)
    assert len(found) == promoted and all(member.is_learner for member in found)
    assert (voters + promoted) % 2 == 1


def test_a_machine_that_began_to_join_goes_on_in_the_same_way(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(join, "PKI", tmp_path)
    began = MachineSettings("b", "10.0.0.2", apiservers=("10.0.0.1",))
    check_repetition(began, TOKEN)
    (tmp_path / "ca.crt").write_bytes(AUTHORITY.pem())
    check_repetition(began, TOKEN)
    other = JoinToken(TOKEN.bootstrap, point(Authority.create("cluster", now=NOW).certificate))
    with pytest.raises(JoinRefused, match="unfinished join of a different cluster"):
        check_repetition(began, other)
    (tmp_path / "ca.key").touch()
    check_repetition(began, TOKEN)
    with pytest.raises(JoinRefused, match="unfinished join as a control plane"):
        check_repetition(began, JoinToken(TOKEN.bootstrap, TOKEN.authority))
    with pytest.raises(JoinRefused, match="unfinished steer init"):
        check_repetition(MachineSettings("b", "10.0.0.2", members={"b": "10.0.0.2"}), TOKEN)


async def test_a_request_that_is_not_signed_in_time_is_explained() -> None:
    with pytest.raises(StartFailed, match=r"did not sign .* steer get csr shows the request"):
        async with node_identities._signing(), asyncio.timeout(0):
            await asyncio.sleep(60)


def test_a_server_with_an_unknown_signature_algorithm_is_refused() -> None:
    sha256, unknown = bytes.fromhex("2a8648ce3d040302"), bytes.fromhex("2a8648ce3d040309")
    strange = x509.load_der_x509_certificate(server().public_bytes(Encoding.DER).replace(sha256, unknown))
    with pytest.raises(WrongCluster, match="not signed by the CA"):
        check_server(strange, TOKEN, NOW)


def test_only_the_tokens_authority_is_taken_from_the_cluster() -> None:
    foreign = Authority.create("cluster", now=NOW).pem()
    assert select_authority(foreign + AUTHORITY.pem(), TOKEN) == AUTHORITY.pem()
    for published in (foreign, b"", b"-----BEGIN CERTIFICATE-----"):
        with pytest.raises(WrongCluster, match="does not contain the CA"):
            select_authority(published, TOKEN)
