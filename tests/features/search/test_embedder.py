from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from app.features.search.embedder import Embedder
from app.features.search.embedding_worker import embed
from app.node.worker_tasks import EmbeddingRequest
from engine.core.errors import InvalidDocument
from tests.kit.questions import SearchBench, questions

MODEL = "Xenova/all-MiniLM-L6-v2"


@asynccontextmanager
async def embedded_cluster(model: str, folder: Path) -> AsyncIterator[SearchBench]:
    """Yield a search fixture whose texts have been embedded by a real model."""
    embedder = Embedder(model, folder)
    cluster = SearchBench(embedder.embeddings)
    embedder.refresh = cluster.finder.refresh
    running = asyncio.create_task(embedder.run())
    ready = asyncio.create_task(embedder.ready.wait())
    await asyncio.wait([running, ready], timeout=300, return_when=asyncio.FIRST_COMPLETED)
    assert ready.done()
    yield cluster
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


@pytest.mark.external
async def test_a_small_model_finds_what_keyword_search_misses(tmp_path: Path) -> None:
    async with embedded_cluster(MODEL, tmp_path) as cluster:

        def hits() -> int:
            return sum(bool(right & {*cluster.names(question)}) for question, right in questions())

        assert await asyncio.to_thread(hits) >= 120

    async with embedded_cluster(MODEL, tmp_path) as restarted:  # from the cache
        response = await asyncio.to_thread(restarted.finder.find, "wages", restarted.seen, 5)
        assert "payroll" in [result.title for result in response.results]
        assert not response.note
        searched: list[str] = []

        def executions(job_ids: list[str], **_: object) -> tuple[list[object], None, int]:
            searched.extend(job_ids)
            return [], None, 0

        scope = replace(restarted.seen, queries=SimpleNamespace(executions=executions))
        await asyncio.to_thread(restarted.finder.find, "failed runs of ledger-backup", scope, 5)
        assert {scope.view.job(job_id).name for job_id in searched} == {"ledger-backup"}

    (folder,) = (tmp_path / "models").glob("models--*/snapshots/*")
    (vectors,) = embed(tmp_path, EmbeddingRequest(str(folder), ["one", "two"]))
    assert len(vectors.data) == 2 * 4 * vectors.width


@pytest.mark.slow
async def test_a_directory_without_a_model_falls_back_to_keyword_search(tmp_path: Path) -> None:
    embedder = Embedder(str(tmp_path), tmp_path)
    cluster = SearchBench(embedder.embeddings)
    with pytest.raises(InvalidDocument, match=r"tokenizer\.json"):
        await embedder.serve()
    response = await asyncio.to_thread(cluster.finder.find, "payroll", cluster.seen, 5)
    assert response.results[0].title == "payroll"
    assert response.note.startswith("keyword search only")
