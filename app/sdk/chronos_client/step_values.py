"""Stores the value that a pipeline's step returns, and reads it for later steps.

Tables and figures become files that the console shows. A hidden manifest describes the whole value.
Nothing is pickled, and a library is imported only if the value belongs to it.
"""

from __future__ import annotations

import atexit
import json
import os
import re
import sys
import unicodedata
from collections import Counter
from collections.abc import Callable, Sequence
from decimal import Decimal
from importlib import import_module
from pathlib import Path
from typing import Any, Final

from .pandas_tables import read_table, write_table
from .scalar_values import decode_scalar, encode_scalar, is_a, without_numpy

MANIFEST: Final = ".chronos/value.json"
METRICS_MAX: Final = 50
_SCALARS: Final = (type(None), bool, int, float, str)
_COLLECTIONS: Final[dict[str, Callable[..., Any]]] = {"list": list, "tuple": tuple, "set": set}
_METRIC_NAME: Final = re.compile(
    r"(?!(?:duration_ms|cpu_ms|peak_memory_bytes)$)[A-Za-z_][A-Za-z0-9_./@-]{0,63}"
)
_CREDENTIAL_NAMES: Final = (
    r"(.*[_-])?((access|auth|bearer|oauth|refresh)[_-]?token|(api|secret)[_-]?key|authorization"
    r"|secret[_-]?access[_-]?key|client[_-]?secret|password|jwt)|x-.*-token"
)
_TOKEN_NAMES: Final = r"(?!.*(pag|next|sync|contin|cursor|resume|delta|change|idempo)).*token"
_ENTRY_KEY: Final = re.compile(_CREDENTIAL_NAMES, re.IGNORECASE)
"""In a list of records, a key such as `token` or `cart_token` usually identifies the record."""
_KEY: Final = re.compile(f"{_CREDENTIAL_NAMES}|{_TOKEN_NAMES}", re.IGNORECASE)
_STEP: Final = re.compile(
    rf"{_KEY.pattern}|(.*_)?(auth|authenticate|(log|sign)_?in)", re.IGNORECASE
)
_RANDOM_TEXT: Final = re.compile(r"(?i)([a-z]+ )?(?!0x)(?=.*\d)(?=.*[a-z])[\w.~+/=!|-]{16,}\s*")
_ENTRIES_CHECKED: Final = 20

Entry = dict[str, Any]
"""Describes one value in the manifest. It has a `type`, and a `value`, a `file` or `items`."""


class UnstorableError(TypeError):
    """A value cannot be stored. The message says what to return instead."""


def save(value: object, name: str, folder: Path) -> dict[str, float]:
    """Store a step's value in its folder, and return the numbers in it that are metrics."""
    _refuse_credentials(value, name, _STEP, _KEY)
    folder = folder.resolve()
    (folder / MANIFEST).parent.mkdir(exist_ok=True)
    entry = _Writer(folder).describe(value, name, is_whole=True)
    text = json.dumps(entry, default=lambda path: str(path.relative_to(folder)))
    (folder / MANIFEST).write_text(text, encoding="utf-8")
    named = value.items() if isinstance(value, dict) else [(name, value)]
    numbers = {
        key: float(number)
        for key, item in named
        if isinstance(key, str) and type(number := without_numpy(item)) in (int, float, Decimal)
    }
    if len(numbers) > METRICS_MAX:  # a large mapping is data
        return {}
    metrics = {key: number for key, number in numbers.items() if _METRIC_NAME.fullmatch(key)}
    for key in [key for key in numbers if key not in metrics]:
        if _METRIC_NAME.fullmatch(plain := _metric_name(key)) and plain not in metrics:
            metrics[plain] = numbers[key]
        else:
            sys.stderr.write(
                f"{key!r} is not a metric, because it has no name of its own in ASCII\n"
            )
    return metrics


def _refuse_credentials(
    value: object, name: str, names: re.Pattern[str], keys: re.Pattern[str]
) -> None:
    """Raise `UnstorableError` for a login's token, which every reader of results would see.

    `names` matches a `name` that means a credential, and `keys` such a key of a dict in the value.
    """
    if isinstance(value, dict):
        for key, item in value.items():
            if isinstance(item, str | dict | list | tuple):
                _refuse_credentials(item, str(key), keys, keys)
    elif isinstance(value, list | tuple):
        for item in value[:_ENTRIES_CHECKED]:
            _refuse_credentials(item, name, names, _ENTRY_KEY if isinstance(value, list) else keys)
    elif isinstance(value, str) and _RANDOM_TEXT.fullmatch(value) and names.fullmatch(name):
        raise UnstorableError(
            f"{name} looks like a credential, which would be stored as a readable result. Log in "
            "within each step that needs it, or rename it if it is not confidential"
        )


def _metric_name(key: str) -> str:
    """Return a key with only those characters that the name of a metric may have.

    >>> [_metric_name(key) for key in ("F1 score", "rmse (test)", "précision", "7d")]
    ['F1_score', 'rmse_test', 'precision', '_7d']
    """
    plain = unicodedata.normalize("NFKD", key).encode("ascii", "ignore").decode()
    return re.sub(r"^(?=\d)", "_", "_".join(re.findall(r"[\w./@-]+", plain)))


def load(folder: Path) -> Any:
    """Return the value in a step's folder, or raise `FileNotFoundError` if it has none."""
    return _read(json.loads((folder / MANIFEST).read_text(encoding="utf-8")), folder)


def _is_json(value: object) -> bool:
    """Return whether JSON gives a value back with the same types."""
    if type(value) is dict:
        return all(type(key) is str and _is_json(item) for key, item in value.items())
    return all(map(_is_json, value)) if type(value) is list else type(value) in _SCALARS


def _is_sequence_of_labels(value: Any) -> bool:
    """Return whether a value is like `df.columns` or `df.name.unique()`, which become lists."""
    if is_a(value, "numpy", "ndarray"):
        return bool(value.dtype.hasobject) and value.ndim == 1
    pandas = sys.modules.get("pandas")
    return bool(pandas and isinstance(value, pandas.Index | pandas.api.extensions.ExtensionArray))


class _Writer:
    """Writes the files of one value."""

    def __init__(self, folder: Path, prefix: str = "") -> None:
        self._folder, self._prefix = folder, prefix

    def _new_file(self, name: str, suffix: str) -> Path:
        """Return a path that replaces none of the files that the step has written itself."""
        name = self._prefix + re.sub(r"[^\w.-]", "_", name)[:200]
        path, number = self._folder / f"{name}{suffix}", 1
        while path.exists():
            path = self._folder / f"{name}-{(number := number + 1)}{suffix}"
        return path

    def describe(self, value: Any, name: str, *, is_whole: bool = False) -> Entry:
        """Write the files that a value needs, and return its entry."""
        value = without_numpy(value)
        kind = type(value).__name__
        if _is_json(value):
            if is_whole and isinstance(value, list | dict):  # for people to read
                text = json.dumps(value, ensure_ascii=False)
                self._new_file(name, ".json").write_text(text, encoding="utf-8")
            return {"type": "json", "value": value}
        if scalar := encode_scalar(value):
            return {"type": "scalar", "value": scalar}
        if _is_sequence_of_labels(value):
            return self.describe(value.tolist(), name, is_whole=is_whole)
        if type(value) in _COLLECTIONS.values():
            items = [self.describe(item, f"{name}.{number}") for number, item in enumerate(value)]
            return {"type": kind, "items": items}
        if isinstance(value, dict):
            pairs = [
                [self.describe(key, name), self.describe(item, f"{name}.{key}")]
                for key, item in value.items()
            ]
            return {"type": "Counter" if type(value) is Counter else "dict", "items": pairs}
        if (
            entry := self._table(value, name)
            or self._figure(value, name)
            or self._file(value, name)
        ):
            return entry
        raise UnstorableError(
            f"a value of the type {kind} cannot be stored. Return a table, a figure, or numbers, "
            "texts and dates in lists and dicts, as list(VALUE) may give; or save it to a file, "
            "and return that Path"
        )

    def _table(self, value: Any, name: str) -> Entry | None:
        if is_a(value, "polars", "LazyFrame"):
            value = value.collect()
        path, kind = self._new_file(name, ".parquet"), type(value).__name__
        # A GeoDataFrame is also a pandas DataFrame, so it must be checked first.
        if is_a(value, "geopandas", "GeoDataFrame"):
            value.to_parquet(path)
            return {"type": "geopandas.DataFrame", "file": path}
        if is_a(value, "pandas", "Series") or is_a(value, "pandas", "DataFrame"):
            return self._pandas_table(value, path)
        if is_a(value, "polars", "DataFrame") or is_a(value, "polars", "Series"):
            (value.to_frame() if kind == "Series" else value).write_parquet(path)
            return {"type": f"polars.{kind}", "file": path}
        if is_a(value, "pyarrow", "Table"):
            import_module("pyarrow.parquet").write_table(value, path)
            return {"type": "pyarrow.Table", "file": path}
        # An array of objects could be stored only with pickle.
        if is_a(value, "numpy", "ndarray") and not value.dtype.hasobject:
            path = self._new_file(name, ".npy")
            sys.modules["numpy"].save(path, value, allow_pickle=False)
            return {"type": "numpy.ndarray", "file": path}
        return None

    def _pandas_table(self, value: Any, path: Path) -> Entry:
        is_series = value.ndim == 1
        frame = (
            value.to_frame("value" if value.name is None else value.name) if is_series else value
        )
        try:
            rest = write_table(frame, path)
        except ImportError:
            raise UnstorableError(
                "storing a table needs pyarrow; add it to the dependencies"
            ) from None
        except (ValueError, TypeError, NotImplementedError) as error:
            path.unlink(missing_ok=True)
            raise UnstorableError(f"the table cannot be stored as Parquet: {error}") from None
        rest |= {"series": value.name} if is_series else {}
        hidden = _Writer(self._folder, prefix=".chronos/")
        return {"type": "pandas", "file": path, "rest": hidden.describe(rest, path.stem)}

    def _figure(self, value: Any, name: str) -> Entry | None:
        if is_a(value, "matplotlib.axes", "Axes") or is_a(value, "seaborn.axisgrid", "_BaseGrid"):
            value = value.figure
        if is_a(value, "matplotlib.figure", "Figure"):
            value.savefig(path := self._new_file(name, ".png"), bbox_inches="tight")
        elif is_a(value, "plotly.basedatatypes", "BaseFigure"):
            value.write_json(path := self._new_file(name, ".json"))
        elif is_a(value, "PIL.Image", "Image"):
            value.save(path := self._new_file(name, ".png"))
        else:
            return None
        return {"type": "path", "file": path}

    def _file(self, value: Any, name: str) -> Entry | None:
        if type(value) is bytes:
            (path := self._new_file(name, ".bin")).write_bytes(value)
            return {"type": "bytes", "file": path}
        if not isinstance(value, Path):
            return None
        if not value.exists():
            raise UnstorableError(f"the path {value} does not exist")
        path = source = value.resolve()
        if not source.is_relative_to(self._folder):
            path = self._new_file(value.stem or name, value.suffix)
            import shutil  # few steps need it, and it would delay the start of all

            (shutil.copytree if source.is_dir() else shutil.copyfile)(source, path)
        empty = [os.path.relpath(each, path) for each, *inside in os.walk(path) if not any(inside)]
        return {"type": "path", "file": path, "empty": empty}


def _read(entry: Entry, folder: Path) -> Any:
    kind = entry["type"]
    if kind == "json":
        return entry["value"]
    if kind == "scalar":
        return decode_scalar(entry["value"])
    if kind == "pandas":
        rest = _read(entry["rest"], folder)
        frame = read_table(folder / entry["file"], rest)
        return frame.iloc[:, 0].rename(rest["series"]) if "series" in rest else frame
    if kind in _COLLECTIONS:
        return _COLLECTIONS[kind](_read(item, folder) for item in entry["items"])
    if kind in ("dict", "Counter"):
        items = {_read(key, folder): _read(item, folder) for key, item in entry["items"]}
        return items if kind == "dict" else Counter(items)
    return _read_file(entry, folder / entry["file"])


def _read_file(entry: Entry, path: Path) -> Any:
    library, _, kind = entry["type"].partition(".")
    if not kind:
        return (
            path.read_bytes() if library == "bytes" else _with_folders(path, entry.get("empty", ()))
        )
    if library == "numpy":
        return import_module("numpy").load(path, allow_pickle=False)
    if library == "pyarrow":
        return import_module("pyarrow.parquet").read_table(path)
    frame = import_module(library).read_parquet(path)
    return frame.to_series() if kind == "Series" else frame


def _with_folders(path: Path, empty_folders: Sequence[str]) -> Path:
    """Return a stored path, or a copy that has the empty folders, which a run does not keep."""
    if not empty_folders:
        return path
    import shutil
    import tempfile

    copy = Path(tempfile.mkdtemp(), path.name)
    atexit.register(shutil.rmtree, copy.parent, ignore_errors=True)
    if path.exists():
        shutil.copytree(path, copy)
    for name in empty_folders:
        (copy / name).mkdir(parents=True, exist_ok=True)
    return copy
