"""Tests that `chronos cluster` sets a Raft secret.

The secret closes the Raft ports to other local users.
"""

from app.cli.cluster import node_environment
from app.config.load import load_config

SECRET = "CHRONOS_CLUSTER__RAFT__SECRET"


def test_nodes_get_a_secret_if_they_have_none(monkeypatch):
    generated = node_environment(load_config())[SECRET]
    assert generated != node_environment(load_config())[SECRET]
    monkeypatch.setenv(SECRET, generated)
    assert load_config().cluster.raft.secret == generated
    assert node_environment(load_config())[SECRET] == generated
