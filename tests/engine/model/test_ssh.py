"""Validation of SSH jobs and connections."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.kinds import KINDS
from tests.kit.jobs import spec

KEY = "SHA256:" + "a" * 43
URL = "ssh://ann:${secret:pw}@db1"


def job(**options: Any) -> dict[str, Any]:
    return {"webhook": None, "dispatch": {"type": "ssh", "ssh": {"run": "/srv/a.sh", **options}}}


def test_the_history_url_has_the_host_but_no_credentials() -> None:
    parsed = spec("a", **job(url=f"{URL}?fingerprint={KEY}", env={"A": "${secret:b}"}))
    assert (parsed.url, parsed.method) == ("ssh://db1/a.sh", "RUN")
    assert parsed.secrets == ("default/b", "default/pw")
    assert spec("a", **job(connection="db1")).url == "ssh:db1/a.sh"


@pytest.mark.parametrize(
    ("options", "word"),
    [
        ({"url": "ssh://db1"}, "names no user"),
        ({"url": "ssh://ann:hunter2@db1"}, "store it separately"),
        ({"url": f"{URL}/srv"}, "only ?fingerprint=SHA256:... may follow"),
        ({"url": f"{URL}?fingerprint=MD5:aa"}, "is not a host key"),
        ({"url": URL, "connection": "db1"}, "one of connection and url"),
        ({"url": URL, "run": "curl -H ${secret:a}"}, "list of processes"),
        ({"url": URL, "labels": {"host": "db1"}}, "labels"),
    ],
)
def test_invalid_options_are_rejected(options: dict[str, Any], word: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec("a", **job(**options))
    assert word in str(refused.value)
    assert "hunter2" not in str(refused.value)


@pytest.mark.parametrize(
    ("said", "word"),
    [
        ({"username": ""}, "needs username"),
        ({"host_keys": f"{KEY}\nMD5:aa"}, "line 2 is not a host key"),
        ({"private_key": "ssh-ed25519 AAAA"}, "is not a private key"),
        ({"private_key": "${secret:key}"}, "refer to a vault"),
        ({"private_key": "${secret:hv/ssh/db1#key}"}, ""),
    ],
)
def test_the_username_and_keys_of_a_connection_are_validated(
    said: dict[str, str], word: str
) -> None:
    document = {"name": "db1", "url": "ssh://db1", "username": "ann", "host_keys": KEY, **said}
    if not word:
        assert KINDS["connection"].read(document).secrets == {"private_key": said["private_key"]}
        return
    with pytest.raises(InvalidDocument) as refused:
        KINDS["connection"].read(document)
    assert word in str(refused.value)
