"""Tests authentication, paging and edits with a client generated from OpenAPI."""

from __future__ import annotations

import importlib
import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.config.load import load_config
from tests.kit.api_node import open_api_node
from tests.kit.cluster import ROOT

pytestmark = pytest.mark.external

GENERATOR = "openapi-python-client==0.29.1"
"""The client generator. It runs in its own environment, as it needs older libraries."""
KEY = "a-key-of-sixteen-characters"
NAME = "generated_chronos_client"


@pytest.fixture(scope="module")
def api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    """Generate the client and yield a function that imports its modules by name."""
    folder = tmp_path_factory.mktemp("generated")
    config = folder / "config.yaml"
    config.write_text(f"post_hooks: []\npackage_name_override: {NAME}\n")
    uv = Path(sys.executable).with_name("uv")
    document = ROOT / "docs" / "reference" / "openapi.json"
    process = subprocess.run(
        [
            *(uv, "tool", "run", "--from", GENERATOR, "openapi-python-client", "generate"),
            *("--path", document, "--config", config, "--output-path", folder / "client"),
            "--fail-on-warning",
        ],
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode == 0, process.stdout + process.stderr
    sys.path.insert(0, str(folder / "client"))
    importlib.invalidate_caches()
    yield lambda name: import_module(f"{NAME}.{name}")
    sys.path.remove(str(folder / "client"))
    for name in [name for name in sys.modules if name.startswith(NAME)]:
        del sys.modules[name]


async def test_a_generated_client_logs_in_pages_creates_and_edits(api: Any, tmp_path: Path) -> None:
    auth = {"type": "api_key", "keys": [{"name": "ops", "key": KEY}]}
    config = load_config(None, {"cluster": {"data_dir": str(tmp_path)}, "auth": auth})
    jobs, models = "api.jobs", api("models")
    async with open_api_node(tmp_path, config) as (api_node, _):
        httpx_args = {"transport": httpx.ASGITransport(app=api_node.app)}

        def client(token: str) -> Any:
            make = api("client").AuthenticatedClient
            return make(base_url="http://127.0.0.1", token=token, httpx_args=httpx_args)

        async def call(name: str, *path: str, **given: Any) -> Any:
            return await api(f"{jobs}.{name}").asyncio(*path, client=client(KEY), **given)

        stranger = await api(f"{jobs}.list_jobs").asyncio(client=client("wrong"))
        assert (type(stranger), stranger.error.code) == (models.Failure, "UNAUTHENTICATED")

        webhook = models.Webhook(url="http://127.0.0.1:9/run")
        for number in range(5):
            document = models.JobDocument(
                name=f"j{number}", schedule="@daily", webhook=webhook, calendar=""
            )
            created = await call("create_job", body=document, idempotency_key=f"k{number}")
            assert (created.data.updated_by, created.data.webhook.success_codes) == ("ops", [])
        names: list[str] = []
        cursor = None
        while True:
            page = await call("list_jobs", limit=2, **({"cursor": cursor} if cursor else {}))
            names += [job.name for job in page.data.jobs]
            cursor = page.data.next_cursor
            if cursor is None:
                break
        assert names == ["j0", "j1", "j2", "j3", "j4"]

        patch = models.JobDocumentPatch(timeout="2m", webhook=models.WebhookPatch(body="{}"))
        edited = await call("patch_job", "default/j0", body=patch)
        assert (edited.data.version, edited.data.timeout, edited.data.schedule) == (
            2,
            "2m",
            "@daily",
        )
        read = (await call("read_job", "default/j0")).data
        assert (read.webhook.url, read.webhook.body) == ("http://127.0.0.1:9/run", "{}")
        fields = {key: getattr(read, key) for key in ("name", "schedule", "webhook", "timeout")}
        replaced = await call(
            "update_job", read.id, body=models.JobDocument(**fields, timezone="UTC")
        )
        assert replaced.data.version == 2
