"""Sample files of other schedulers, and their import."""

from __future__ import annotations

import io
import tarfile
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

import httpx

from tests.contract.importers import kubernetes

DATA = Path(__file__).parents[2] / "data" / "imports"


def sample_of(name: str) -> ModuleType:
    return import_module(f"tests.contract.importers.{name.replace('-', '_')}")


async def create_connections(client: httpx.AsyncClient, sample: ModuleType) -> None:
    """Create the connections that the sample's jobs use."""
    for connection in getattr(sample, "CONNECTIONS", ()):
        assert (await client.post("/api/v1/connections", json=connection)).status_code == 201


async def run_import(
    client: httpx.AsyncClient, name: str, data: bytes, **params: Any
) -> dict[str, Any]:
    options = getattr(sample_of(name), "OPTIONS", {})
    response = await client.post(f"/api/v1/imports/{name}", content=data, params=options | params)
    assert response.status_code == 200, response.text
    result: dict[str, Any] = response.json()["data"]
    return result


def cronjob(spec: Any = (), job: Any = (), pod: Any = (), **template: Any) -> dict[str, Any]:
    pod = {"containers": [{"name": "main", "image": "busybox"}], **dict(pod)}
    template["spec"] = {"template": {"spec": pod}, **dict(job)}
    spec = {"schedule": "0 1 * * *", "jobTemplate": template, **dict(spec)}
    return {"kind": "CronJob", "metadata": {"name": "train"}, "spec": spec}


CRONJOB = kubernetes.many(1)


def archive(files: dict[str, str]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text)
            tar.addfile(member, io.BytesIO(text.encode()))
    return buffer.getvalue()
