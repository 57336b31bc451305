"""The way in which a person runs steer after a command that made a cluster."""

from __future__ import annotations

import sys

import pytest

from host.commands.admin import explain_sudo, steer_command


@pytest.mark.parametrize(("user", "command"), [("ann", "sudo steer"), ("root", "steer"), ("", "steer")])
def test_a_user_of_sudo_is_told_to_go_on_with_it(
    user: str, command: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("SUDO_USER", user)
    monkeypatch.setenv("PATH", "/usr/local/bin")
    monkeypatch.setattr(sys, "argv", ["/usr/local/bin/steer"])
    explain_sudo()
    assert steer_command() == command
    assert ("As ann, use sudo steer for every command" in capsys.readouterr().out) == (user == "ann")
