"""Says what texts mean, by a small model; see `tasks.py`, and `embedder.py` for who asks."""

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
from tokenizers import Tokenizer

from app.operate.tasks import Texts, Vectors
from engine.core.errors import InvalidDocument, Problem

# ONNX Runtime sends usage data to Microsoft unless this is set before it is imported.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"
import onnxruntime

TOKENS_MAX: Final = 128
AT_ONCE: Final = 16
TOKENIZER: Final = "tokenizer.json"
NETWORKS: Final = ("onnx/model_quantized.onnx", "onnx/model.onnx", "model.onnx")
"""The files of a network, the best first."""


def embed(folder: Path, asked: Texts) -> Iterator[Vectors]:
    """The meanings of some texts, each a vector of length 1.

    Args:
        folder: where models of a hub are kept; what is not there is downloaded.
        asked: what is wanted.
    """
    model = _model(folder, asked.model)
    for start in range(0, len(asked.texts), AT_ONCE):
        found = model.meanings(asked.texts[start : start + AT_ONCE])
        yield Vectors(found.shape[1], found.astype("<f4").tobytes())


class Model:
    """A text encoder: the mean of what its network says of each token."""

    def __init__(self, tokenizer: Path, network: Path):
        self._tokenizer = Tokenizer.from_file(str(tokenizer))
        self._tokenizer.enable_truncation(TOKENS_MAX)
        self._tokenizer.enable_padding()
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = options.inter_op_num_threads = 1
        self._session = onnxruntime.InferenceSession(
            str(network), options, providers=["CPUExecutionProvider"]
        )
        self._inputs = {one.name for one in self._session.get_inputs()}

    def meanings(self, texts: list[str]) -> NDArray[np.float32]:
        """A row for each text."""
        read = self._tokenizer.encode_batch(texts)
        mask = np.array([one.attention_mask for one in read], np.int64)
        given = {
            "input_ids": np.array([one.ids for one in read], np.int64),
            "attention_mask": mask,
            "token_type_ids": np.zeros_like(mask),
        }
        said, *_ = self._session.run(
            None, {name: value for name, value in given.items() if name in self._inputs}
        )
        mean = (said * mask[..., None]).sum(axis=1) / mask.sum(axis=1, keepdims=True)
        return np.asarray(mean / np.linalg.norm(mean, axis=1, keepdims=True), np.float32)


@lru_cache(maxsize=1)
def _model(folder: Path, name: str) -> Model:
    found = Path(name) if Path(name).is_dir() else _of_hub(folder, name)
    networks = [found / one for one in NETWORKS if (found / one).is_file()]
    if not networks or not (found / TOKENIZER).is_file():
        raise _refusal(f"{name} has no {TOKENIZER} with a network in ONNX")
    return Model(found / TOKENIZER, networks[0])


def _of_hub(folder: Path, name: str) -> Path:
    """The folder of a model of Hugging Face; downloaded once, and then nobody is asked."""
    have = partial(
        snapshot_download,
        name,
        cache_dir=folder / "models",
        allow_patterns=[TOKENIZER, NETWORKS[0]],
    )
    disable_progress_bars()
    try:
        with suppress(LocalEntryNotFoundError):
            return Path(have(local_files_only=True))
        return Path(have())
    except (HfHubHTTPError, HFValidationError, LocalEntryNotFoundError, OSError) as error:
        reason = f"{name} could not be had of Hugging Face: {str(error).splitlines()[0]}"
        raise _refusal(reason) from error


def _refusal(reason: str) -> InvalidDocument:
    hint = "one such as Xenova/all-MiniLM-L6-v2, or a folder"
    return InvalidDocument([Problem("search.model", reason, hint)])
