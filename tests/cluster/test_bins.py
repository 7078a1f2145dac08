"""Three real nodes take webhooks, and each shows what came to any of them."""

from __future__ import annotations

import threading
from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.kit.cluster import cluster, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]
CAPTURES = "/api/v1/bins/hooks/-/captures"


def test_each_node_shows_what_came_to_any_of_them(tmp_path: Path) -> None:
    with cluster(tmp_path, 3) as nodes:
        first, second, third = nodes.up()
        path = first.request("POST", "/api/v1/bins", json={"name": "hooks"})["capture_path"]

        def send(node: Any, body: bytes) -> str:
            answer = httpx.post(node.url + path, content=body, trust_env=False, timeout=60)
            assert answer.status_code == 200, answer.text
            return answer.headers["x-chronos-capture"]

        sent = [send(node, node.name.encode()) for node in (first, second, third)]
        for node in nodes.up():
            found = node.request("GET", CAPTURES)
            assert [one["id"] for one in found["captures"]] == sent[::-1]
            assert found["missing"] == []
            shown = [node.request("GET", f"{CAPTURES}/{one}")["body"] for one in sent]
            assert shown == [one.name for one in (first, second, third)]

        heard: list[Any] = []
        asked = {"after": [*sent], "wait": "60s"}

        def listen() -> None:
            url = second.url + CAPTURES
            answer = httpx.get(url, params=asked, trust_env=False, timeout=90)
            heard.extend(answer.json()["data"]["captures"])

        listener = threading.Thread(target=listen)
        listener.start()
        sent.append(send(third, b"later"))
        listener.join()
        assert [one["id"] for one in heard] == sent[3:]

        third.kill()
        found = first.request("GET", CAPTURES)
        assert [one["id"] for one in found["captures"]] == sent[1::-1]
        assert found["missing"] == [third.name]
        third.start()
        wait_for(third.healthy, what="the third node is back")
        wait_for(lambda: not first.request("GET", CAPTURES)["missing"], what="it is asked again")
        assert [one["id"] for one in first.request("GET", CAPTURES)["captures"]] == sent[::-1]
