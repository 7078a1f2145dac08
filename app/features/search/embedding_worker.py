"""The subprocess that computes text embeddings with a small ONNX model."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache, partial
from pathlib import Path
from typing import Final

import numpy as np
from huggingface_hub import snapshot_download
from huggingface_hub.errors import HfHubHTTPError, HFValidationError, LocalEntryNotFoundError
from huggingface_hub.utils.tqdm import disable_progress_bars
from numpy.typing import NDArray
from tokenizers import Padding, Tokenizer, Truncation

from app.node.worker_tasks import EmbeddingRequest, Vectors
from engine.core.errors import InvalidDocument, Problem

# ONNX Runtime sends usage data to Microsoft unless this is set before it is imported.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"
import onnxruntime

TOKENS_MAX: Final = 128
BATCH_SIZE: Final = 16
TOKENIZER: Final = "tokenizer.json"
ONNX_FILES: Final = ("onnx/model_quantized.onnx", "onnx/model.onnx", "model.onnx")
"""The file names under which a model's ONNX network is looked for, in order of preference."""


def embed(folder: Path, request: EmbeddingRequest) -> Iterator[Vectors]:
    """Yield the embeddings of texts, as unit vectors.

    Args:
        folder: the cache directory for Hugging Face models. A missing model is downloaded.
        request: the model name and the texts.
    """
    model = _model(folder, request.model)
    for start in range(0, len(request.texts), BATCH_SIZE):
        vectors = model.embed(request.texts[start : start + BATCH_SIZE])
        yield Vectors(vectors.shape[1], vectors.astype("<f4").tobytes())


class TextEncoder:
    """A text encoder that averages the token embeddings of an ONNX model."""

    def __init__(self, tokenizer: Path, network: Path):
        self._tokenizer = Tokenizer.from_file(tokenizer).compile()
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = options.inter_op_num_threads = 1
        self._session = onnxruntime.InferenceSession(
            str(network), options, providers=["CPUExecutionProvider"]
        )
        self._inputs = {model_input.name for model_input in self._session.get_inputs()}

    def embed(self, texts: list[str]) -> NDArray[np.float32]:
        """Return a matrix with one normalized embedding per text."""
        read = self._tokenizer.encode_batch(
            texts, padding=Padding(), truncation=Truncation(TOKENS_MAX)
        )
        mask = np.array([encoding.attention_mask for encoding in read], np.int64)
        inputs = {
            "input_ids": np.array([encoding.ids for encoding in read], np.int64),
            "attention_mask": mask,
            "token_type_ids": np.zeros_like(mask),
        }
        token_vectors, *_ = self._session.run(
            None, {name: value for name, value in inputs.items() if name in self._inputs}
        )
        mean = (token_vectors * mask[..., None]).sum(axis=1) / mask.sum(axis=1, keepdims=True)
        return np.asarray(mean / np.linalg.norm(mean, axis=1, keepdims=True), np.float32)


@lru_cache(maxsize=1)
def _model(folder: Path, name: str) -> TextEncoder:
    directory = Path(name) if Path(name).is_dir() else _download_model(folder, name)
    networks = [
        directory / file_name for file_name in ONNX_FILES if (directory / file_name).is_file()
    ]
    if not networks or not (directory / TOKENIZER).is_file():
        raise _invalid_model_error(f"{name} does not contain both {TOKENIZER} and an ONNX model")
    return TextEncoder(directory / TOKENIZER, networks[0])


def _download_model(folder: Path, name: str) -> Path:
    """Return the directory of a Hugging Face model, downloading it only if not cached."""
    have = partial(
        snapshot_download,
        name,
        cache_dir=folder / "models",
        allow_patterns=[TOKENIZER, ONNX_FILES[0]],
    )
    disable_progress_bars()
    try:
        with suppress(LocalEntryNotFoundError):
            return Path(have(local_files_only=True))
        return Path(have())
    except (HfHubHTTPError, HFValidationError, LocalEntryNotFoundError, OSError) as error:
        reason = f"{name} could not be downloaded from Hugging Face: {str(error).splitlines()[0]}"
        raise _invalid_model_error(reason) from error


def _invalid_model_error(reason: str) -> InvalidDocument:
    hint = "use a model such as Xenova/all-MiniLM-L6-v2, or a directory"
    return InvalidDocument([Problem("search.model", reason, hint)])
