"""A context follows the servers of another configuration."""

from steersman import config
from steersman.config import Context


def test_a_context_gets_the_servers_that_another_file_has_at_the_time(tmp_path):
    own = tmp_path / "config"
    other = tmp_path / "other"
    config.save(own, Context("shop", "a:6443", scheduler="a:10259", servers_from=other))
    assert config.load(own).server == "a:6443"
    config.save(other, Context("node", "b:6443,a:6443", servers_from=own))
    loaded = config.load(own)
    assert (loaded.server, loaded.scheduler) == ("a:6443,b:6443", "a:10259,b:10259")
