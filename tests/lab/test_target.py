"""Commands act on the cluster of the current context, and never stop or delete one that was not meant."""

from functools import partial

import click
import pytest
from click.testing import CliRunner
from steer.errors import CommandError
from steersman import config

from lab import layout
from lab.commands import target
from lab.commands.target import Cluster, Form, choose

LAB, SECOND = Cluster("lab", Form.LOCAL), Cluster("second", Form.LOCAL)
SHOP = Cluster("shop", Form.INSTALLED)
LABS, ALL = [Form.LOCAL], [Form.LOCAL, Form.VIRTUAL, Form.INSTALLED]


@pytest.mark.parametrize(
    ("current", "usual", "forms", "expected"),
    [
        pytest.param(SHOP, LAB, ALL, "shop", id="the backup of a control plane that has a lab"),
        pytest.param(SECOND, LAB, LABS, "second", id="a second lab"),
        pytest.param(None, SHOP, ALL, "shop", id="no context"),
        pytest.param(SHOP, LAB, LABS, "lab", id="a command for labs only"),
        pytest.param(None, None, ALL, "lab", id="no cluster"),
    ],
)
def test_the_current_context_decides(current, usual, forms, expected):
    assert choose(current, usual, forms, is_destructive=False) == expected


@pytest.mark.parametrize(
    ("current", "usual", "remedy"),
    [(SECOND, LAB, "--name second or --name lab$"), (SECOND, None, "--name second$"), (SHOP, LAB, "with --name lab$")],
)
def test_a_destructive_command_asks_for_the_name(current, usual, remedy):
    with pytest.raises(CommandError, match=remedy):
        choose(current, usual, LABS, is_destructive=True)


@pytest.mark.parametrize(("current", "usual"), [(LAB, LAB), (None, LAB), (None, None), (SHOP, None)])
def test_a_destructive_command_needs_no_name_without_a_doubt(current, usual):
    assert choose(current, usual, LABS, is_destructive=True) == "lab"


@pytest.fixture
def run_in_context(tmp_path, monkeypatch):
    """Run a command on a computer with the lab `lab`, in a context `other` with a CA."""
    monkeypatch.setattr(layout, "SOCKET_PATH_MAX", 4096)
    lab = layout.Lab("lab", base=tmp_path)
    lab.pki.mkdir(parents=True)
    lab.state.touch()
    (lab.pki / "ca.crt").write_bytes(b"CA of the lab")
    monkeypatch.setattr(layout, "Lab", partial(layout.Lab, base=tmp_path))

    def run(authority, *, is_destructive):
        config.save(tmp_path / "config", config.Context("other", "localhost:1", authority=authority))
        command = click.command()(target.target_option(is_destructive=is_destructive)(lambda name: click.echo(name)))
        return CliRunner().invoke(command, obj={"config": tmp_path / "config"})

    return run


def test_with_the_context_of_a_cluster_elsewhere_a_command_warns_or_refuses(run_in_context):
    result = run_in_context(b"another CA", is_destructive=False)
    assert result.stdout == "lab\n" and "using the cluster 'lab' of this computer, not 'other'" in result.stderr
    result = run_in_context(b"another CA", is_destructive=True)
    assert not result.stdout and "name the cluster with --name lab" in f"{result.stderr}{result.exception}"


def test_the_context_of_a_user_of_the_lab_means_the_lab(run_in_context):
    result = run_in_context(b"CA of the lab", is_destructive=True)
    assert (result.stdout, result.stderr) == ("lab\n", "")
