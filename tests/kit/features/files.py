"""Code archives, and jobs that leave files."""

import hashlib
import io
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

from engine.core.clock import SystemClock
from engine.files.code_archive import NewMember, write_archive
from tests.kit.workers import WorkerProcess


def small_archive():
    buffer = io.BytesIO()
    write_archive(buffer, [NewMember("main.sh", b"echo 1\n")])
    return buffer.getvalue()


ARCHIVE = small_archive()
DIGEST = hashlib.sha256(ARCHIVE).hexdigest()


async def upload(client, data=ARCHIVE, *, digest=DIGEST, namespace="default", **position):
    query = {"size": len(data)} | position
    return await client.put(f"/api/v1/code/{namespace}/{digest}", params=query, content=data)


def job(name, command, **fields):
    return {"name": name, "schedule": "@yearly", "command": command, **fields}


def workflow(name, *edges, **steps):
    nodes = {
        step: {"type": "script", "config": {"run": run}} if isinstance(run, str) else run
        for step, run in steps.items()
    }
    pairs = [
        dict(zip(("source_node", "target_node"), edge.split(">"), strict=True)) for edge in edges
    ]
    return {"kind": "workflow", "name": name, "code": ".", "nodes": nodes, "edges": pairs}


@contextmanager
def workers_of(nodes, folder):
    workers = [WorkerProcess(folder, name, *nodes.nodes, pool=name).start() for name in "ab"]
    try:
        yield
    finally:
        for worker in workers:
            worker.stop()


def day(ago):
    return str(
        (datetime.fromtimestamp(SystemClock().now_us() / 1e6, UTC) - timedelta(days=ago)).date()
    )
