"""Commands act on the cluster of the current context, and never stop or delete one that was not meant."""

import pytest
from steer.errors import CommandError

from lab.commands.target import Cluster, Form, choose

LAB, SECOND = Cluster("lab", Form.LOCAL), Cluster("second", Form.LOCAL)
SHOP = Cluster("shop", Form.INSTALLED)
LABS, ALL = [Form.LOCAL], list(Form)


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
