"""Embedding vectors for semantic search. Texts with similar meanings have similar ones.

The component that runs the model collects the pending texts, supplies their vectors and embeds
queries. Identical texts share a vector. Without a model, no texts are stored and search uses
keywords only.
"""

from __future__ import annotations

from collections.abc import Callable
from hashlib import blake2b
from itertools import islice
from pathlib import Path
from threading import Lock
from typing import Final
from zipfile import BadZipFile

import numpy as np
from numpy.typing import NDArray

from engine.core.errors import ChronosError
from engine.core.files import open_atomically

TEXTS_MAX: Final = 200_000
"""Maximum number of embedded texts. Any others are found by keyword only."""
EMBEDDED_CHARS_MAX: Final = 600
"""The number of leading characters of a text that are given to the model."""
UNKNOWN: Final = 0
"""The ID for texts without an embedding. Its similarity to every query is zero."""
KEY_BYTES: Final = 16
NO_MODEL: Final = "keyword search only: no embedding model is configured on this node"
Floats = NDArray[np.float32]
EmbedQuery = Callable[[str], Floats]


class EmbeddingUnavailable(ChronosError):
    """An embedding cannot be computed right now. The message gives the reason."""


class EmbeddingStore:
    """Thread-safe, reference-counted store of text embeddings for semantic search.

    Args:
        embed_query: returns the vector for a query, or raises `EmbeddingUnavailable`. None if there
            is no model.
    """

    def __init__(self, embed_query: EmbedQuery | None = None):
        self._embed_query = embed_query
        self._lock = Lock()
        self._numbers: dict[bytes, int] = {}
        self._reference_counts: dict[int, tuple[bytes, int]] = {}
        """The text hash and reference count for each embedding ID."""
        self._free: list[int] = []
        self._waiting: dict[int, str] = {}
        self._vectors: Floats = np.zeros((1, 0), np.float32)
        self._saved_vectors: dict[bytes, NDArray[np.float16]] = {}

    def number(self, text: str) -> int:
        """Register a text and return its embedding ID, which is valid until `release`.

        The ID is an index into the result of `similarities`.
        """
        if self._embed_query is None:
            return UNKNOWN
        text = text[:EMBEDDED_CHARS_MAX]
        key = blake2b(text.encode(), digest_size=KEY_BYTES).digest()
        with self._lock:
            number = self._numbers.get(key, UNKNOWN)
            if number == UNKNOWN and len(self._numbers) < TEXTS_MAX:
                number = self._free.pop() if self._free else len(self._numbers) + 1
                self._numbers[key] = number
                if key in self._saved_vectors:
                    self._put([number], self._saved_vectors[key].astype(np.float32)[None])
                else:
                    self._waiting[number] = text
            if number != UNKNOWN:
                _, uses = self._reference_counts.get(number, (key, 0))
                self._reference_counts[number] = key, uses + 1
            return number

    def release(self, number: int) -> None:
        """Drop one reference to an embedding ID. After the last one, the ID can be reused."""
        if number == UNKNOWN:
            return
        with self._lock:
            key, uses = self._reference_counts.pop(number)
            if uses > 1:
                self._reference_counts[number] = key, uses - 1
                return
            del self._numbers[key]
            self._free.append(number)
            if self._waiting.pop(number, None) is None:
                self._vectors[number] = 0.0

    @property
    def width(self) -> int:
        """The number of dimensions of the vectors, or 0 until the first one is stored."""
        return int(self._vectors.shape[1])

    def pending_texts(self, most: int) -> dict[int, str]:
        """Return up to `most` texts that still need a vector, by embedding ID."""
        with self._lock:
            return dict(islice(self._waiting.items(), most))

    def learn(self, texts: dict[int, str], vectors: Floats) -> None:
        """Store the unit-length vectors that were computed for pending texts."""
        with self._lock:
            still = [self._waiting.get(number) == text for number, text in texts.items()]
            numbers = [number for number, waits in zip(texts, still, strict=True) if waits]
            self._put(numbers, vectors[still])
            for number in numbers:
                del self._waiting[number]

    def _put(self, numbers: list[int], vectors: Floats) -> None:
        rows, width = self._vectors.shape
        needed = max(numbers, default=0) + 1
        if needed > rows or width != vectors.shape[1]:
            grown = np.zeros((max(needed, 2 * rows), vectors.shape[1]), np.float32)
            if width == vectors.shape[1]:
                grown[:rows] = self._vectors
            self._vectors = grown
        self._vectors[numbers] = vectors

    def similarities(self, query: str) -> tuple[Floats | None, str]:
        """Return each embedding's similarity to a query (at most 1), or None and the reason."""
        if self._embed_query is None:
            return None, NO_MODEL
        if not query:
            return None, ""
        try:
            vector = self._embed_query(query)
        except EmbeddingUnavailable as error:
            return None, f"keyword search only: {error}"
        vectors = self._vectors[: len(self._numbers) + len(self._free) + 1]
        if vectors.shape[1] != len(vector):
            return None, "keyword search only: no embeddings have been computed yet"
        return vectors @ vector, ""

    # ---- disk cache ----------------------------------------------------------------------------

    def read(self, file: Path) -> None:
        """Load the vectors that `write` saved. A missing or damaged file is ignored."""
        try:
            with file.open("rb") as stream, np.load(stream) as archive:
                keys, vectors = archive["keys"].tobytes(), archive["vectors"]
        except OSError, ValueError, KeyError, EOFError, BadZipFile:
            return
        offsets = range(0, len(keys), KEY_BYTES)
        self._saved_vectors = {
            keys[offset : offset + KEY_BYTES]: vector
            for offset, vector in zip(offsets, vectors, strict=True)
        }

    def write(self, file: Path) -> None:
        """Save the computed vectors to a file, so they can be reused after a restart."""
        with self._lock:
            keys = [key for key, number in self._numbers.items() if number not in self._waiting]
            numbers = [self._numbers[key] for key in keys]
            vectors = self._vectors[numbers].astype(np.float16)
        self._saved_vectors = {}
        with open_atomically(file, temporary=file.with_suffix(".partial")) as out:
            np.savez(out, keys=np.frombuffer(b"".join(keys), np.uint8), vectors=vectors)
