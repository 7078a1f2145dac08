"""Tests of a node's listening, advertised and peer addresses."""

import pytest

from app.config.load import load_config
from engine.core.errors import InvalidDocument

EXPOSED = pytest.mark.parametrize(
    ("listener", "key"),
    [
        ({"listen": "0.0.0.0:9000"}, "listen"),
        ({"listen": "[::]:9000"}, "listen"),
        ({"listen": "127.0.0.1:9000", "address": "node.example:9000"}, "address"),
    ],
)


@EXPOSED
def test_an_exposed_api_needs_authentication(listener: dict[str, str], key: str) -> None:
    settings = {"server": {"http": listener}}
    assert load_config(None, settings).auth.type == "api_key"
    with pytest.raises(InvalidDocument, match=f"server.http.{key} is"):
        load_config(None, {**settings, "auth": {"type": "none"}})


@EXPOSED
def test_exposed_raft_needs_a_secret(listener: dict[str, str], key: str) -> None:
    with pytest.raises(InvalidDocument, match=f"required when cluster.raft.{key} is"):
        load_config(None, {"cluster": {"raft": listener}})


def test_two_servers_cannot_listen_on_one_port() -> None:
    with pytest.raises(InvalidDocument, match=r"server\.http\.listen already uses"):
        load_config(None, {"server": {"http": {"listen": "127.0.0.1:7000"}}})


@pytest.mark.parametrize(("text", "reason"), [("", "is empty"), ("a:1\nb", "not an address")])
def test_an_invalid_peers_file_is_refused(tmp_path, text: str, reason: str) -> None:
    (tmp_path / "peers").write_text(text)
    with pytest.raises(InvalidDocument, match=reason):
        load_config(None, {"cluster": {"raft": {"peers_file": tmp_path / "peers"}}})
