from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from app.features.search.embedder import Embedder
from app.features.search.embedding_worker import embed
from app.node.worker_tasks import EmbeddingRequest
from engine.core.errors import InvalidDocument
from tests.kit.questions import Asked, questions

MODEL = "Xenova/all-MiniLM-L6-v2"


@asynccontextmanager
async def learned(model: str, folder: Path) -> AsyncIterator[Asked]:
    """A cluster whose texts a real model has learned."""
    embedder = Embedder(model, folder)
    cluster = Asked(embedder.meanings)
    embedder.refresh = cluster.finder.refresh
    running = asyncio.create_task(embedder.run())
    ready = asyncio.create_task(embedder.ready.wait())
    await asyncio.wait([running, ready], timeout=300, return_when=asyncio.FIRST_COMPLETED)
    assert ready.done()
    yield cluster
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


@pytest.mark.external
async def test_a_small_model_finds_what_words_do_not(tmp_path: Path) -> None:
    async with learned(MODEL, tmp_path) as cluster:

        def hits() -> int:
            return sum(bool(right & {*cluster.names(question)}) for question, right in questions())

        assert await asyncio.to_thread(hits) >= 120

    async with learned(MODEL, tmp_path) as again:  # from the cache
        answer = await asyncio.to_thread(again.finder.find, "wages", again.seen, 5)
        assert "payroll" in [one.title for one in answer.results]
        assert not answer.note

    (folder,) = (tmp_path / "models").glob("models--*/snapshots/*")
    (vectors,) = embed(tmp_path, EmbeddingRequest(str(folder), ["one", "two"]))
    assert len(vectors.data) == 2 * 4 * vectors.width


async def test_a_folder_without_a_model_leaves_the_words_and_is_named(tmp_path: Path) -> None:
    embedder = Embedder(str(tmp_path), tmp_path)
    cluster = Asked(embedder.meanings)
    with pytest.raises(InvalidDocument, match=r"tokenizer\.json"):
        await embedder.serve()
    answer = await asyncio.to_thread(cluster.finder.find, "payroll", cluster.seen, 5)
    assert answer.results[0].title == "payroll"
    assert answer.note.startswith("keyword search only")
