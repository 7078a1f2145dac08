"""Stores the value that a pipeline's step returns, and reads it for later steps.

Tables and figures become files that the console shows. A hidden manifest describes the whole value.
Nothing is pickled, and a library is imported only if the value belongs to it.
"""

from __future__ import annotations

import json
import re
import shutil
import sys
from collections.abc import Callable
from datetime import date, datetime
from decimal import Decimal
from importlib import import_module
from pathlib import Path
from typing import Any, Final

MANIFEST: Final = ".chronos/value.json"
METRICS_MAX: Final = 50
_SCALARS: Final = (type(None), bool, int, float, str)
_COLLECTIONS: Final[dict[str, Callable[..., Any]]] = {"list": list, "tuple": tuple, "set": set}
_PARSED: Final[dict[str, Callable[[str], Any]]] = {
    "date": date.fromisoformat,
    "datetime": datetime.fromisoformat,
    "Decimal": Decimal,
}
_METRIC_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]{0,63}")

Entry = dict[str, Any]
"""Describes one value in the manifest. It has a `type`, and a `value`, a `file` or `items`."""


class UnstorableError(TypeError):
    """A value cannot be stored. The message says what to return instead."""


def save(value: object, name: str, folder: Path) -> dict[str, float]:
    """Store a step's value in its folder, and return the numbers in it that are metrics."""
    entry = _Writer(folder).describe(value, name, is_whole=True)
    (folder / MANIFEST).parent.mkdir(exist_ok=True)
    (folder / MANIFEST).write_text(json.dumps(entry), encoding="utf-8")
    named = value.items() if isinstance(value, dict) else [(name, value)]
    metrics = {
        key: float(number)
        for key, item in named
        if isinstance(key, str) and _METRIC_NAME.fullmatch(key)
        if type(number := _without_numpy(item)) in (int, float, Decimal)
    }
    return metrics if len(metrics) <= METRICS_MAX else {}  # a large mapping is data


def load(folder: Path) -> Any:
    """Return the value in a step's folder, or raise `FileNotFoundError` if it has none."""
    return _read(json.loads((folder / MANIFEST).read_text(encoding="utf-8")), folder)


def _is_a(value: object, module: str, class_name: str) -> bool:
    return isinstance(value, getattr(sys.modules.get(module), class_name, ()))


def _without_numpy(value: Any) -> Any:
    is_scalar = any(_is_a(value, "numpy", name) for name in ("number", "bool_", "str_"))
    return value.item() if is_scalar else value


def _is_json(value: object) -> bool:
    """Return whether JSON gives a value back with the same types."""
    if type(value) is dict:
        return all(type(key) is str and _is_json(item) for key, item in value.items())
    return all(map(_is_json, value)) if type(value) is list else type(value) in _SCALARS


class _Writer:
    """Writes the files of one value."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def _new_file(self, name: str, suffix: str) -> Path:
        """Return a path that replaces none of the files that the step has written itself."""
        name = re.sub(r"[^\w.-]", "_", name)[:200]
        path, number = self._folder / f"{name}{suffix}", 1
        while path.exists():
            path = self._folder / f"{name}-{(number := number + 1)}{suffix}"
        return path

    def describe(self, value: Any, name: str, *, is_whole: bool = False) -> Entry:
        """Write the files that a value needs, and return its entry."""
        value = _without_numpy(value)
        kind = type(value).__name__
        if _is_json(value):
            if is_whole and value and isinstance(value, list | dict):  # for people to read
                text = json.dumps(value, ensure_ascii=False)
                self._new_file(name, ".json").write_text(text, encoding="utf-8")
            return {"type": "json", "value": value}
        if type(value) in (date, datetime, Decimal):
            return {"type": kind, "value": str(value)}
        if _is_a(value, "pandas", "Timestamp"):
            return {"type": "pandas.Timestamp", "value": str(value)}
        if type(value) in _COLLECTIONS.values():
            items = [self.describe(item, f"{name}.{number}") for number, item in enumerate(value)]
            return {"type": kind, "items": items}
        if isinstance(value, dict):
            pairs = [
                [self.describe(key, name), self.describe(item, f"{name}.{key}")]
                for key, item in value.items()
            ]
            return {"type": "dict", "items": pairs}
        if (
            entry := self._table(value, name)
            or self._figure(value, name)
            or self._file(value, name)
        ):
            return entry
        raise UnstorableError(
            f"a value of the type {kind} cannot be stored. Return a table, a figure, or numbers, "
            "texts and dates in lists and dicts; or save it to a file, and return that Path"
        )

    def _table(self, value: Any, name: str) -> Entry | None:
        if _is_a(value, "polars", "LazyFrame"):
            value = value.collect()
        path, kind = self._new_file(name, ".parquet"), type(value).__name__
        if _is_a(value, "pandas", "Series"):
            _write_pandas(value.to_frame("value" if value.name is None else value.name), path)
            return {"type": "pandas.Series", "file": path.name, "has_name": value.name is not None}
        if _is_a(value, "pandas", "DataFrame"):
            _write_pandas(value, path)
            library = "geopandas" if _is_a(value, "geopandas", "GeoDataFrame") else "pandas"
            return {"type": f"{library}.DataFrame", "file": path.name}
        if _is_a(value, "polars", "DataFrame") or _is_a(value, "polars", "Series"):
            (value.to_frame() if kind == "Series" else value).write_parquet(path)
            return {"type": f"polars.{kind}", "file": path.name}
        if _is_a(value, "pyarrow", "Table"):
            import_module("pyarrow.parquet").write_table(value, path)
            return {"type": "pyarrow.Table", "file": path.name}
        if _is_a(value, "numpy", "ndarray") and not value.dtype.hasobject:
            path = self._new_file(name, ".npy")
            sys.modules["numpy"].save(path, value, allow_pickle=False)
            return {"type": "numpy.ndarray", "file": path.name}
        return None

    def _figure(self, value: Any, name: str) -> Entry | None:
        if _is_a(value, "matplotlib.axes", "Axes") or _is_a(value, "seaborn.axisgrid", "_BaseGrid"):
            value = value.figure
        if _is_a(value, "matplotlib.figure", "Figure"):
            value.savefig(path := self._new_file(name, ".png"), bbox_inches="tight")
        elif _is_a(value, "plotly.basedatatypes", "BaseFigure"):
            value.write_json(path := self._new_file(name, ".json"))
        elif _is_a(value, "PIL.Image", "Image"):
            value.save(path := self._new_file(name, ".png"))
        else:
            return None
        return {"type": "path", "file": path.name}

    def _file(self, value: Any, name: str) -> Entry | None:
        if type(value) is bytes:
            (path := self._new_file(name, ".bin")).write_bytes(value)
            return {"type": "bytes", "file": path.name}
        if not isinstance(value, Path):
            return None
        if not value.exists():
            raise UnstorableError(f"the path {value} does not exist")
        source, folder = value.resolve(), self._folder.resolve()
        if source.is_relative_to(folder):
            return {"type": "path", "file": str(source.relative_to(folder))}
        path = self._new_file(value.stem or name, value.suffix)
        (shutil.copytree if source.is_dir() else shutil.copyfile)(source, path)
        return {"type": "path", "file": path.name}


def _write_pandas(frame: Any, path: Path) -> None:
    try:
        frame.to_parquet(path)
    except ImportError:
        raise UnstorableError("storing a table needs pyarrow; add it to the dependencies") from None
    except (ValueError, TypeError, NotImplementedError) as error:
        path.unlink(missing_ok=True)
        raise UnstorableError(f"the table cannot be stored as Parquet: {error}") from None


def _read(entry: Entry, folder: Path) -> Any:
    kind = entry["type"]
    if kind == "json":
        return entry["value"]
    if kind in _PARSED:
        return _PARSED[kind](entry["value"])
    if kind == "pandas.Timestamp":
        return import_module("pandas").Timestamp(entry["value"])
    if kind in _COLLECTIONS:
        return _COLLECTIONS[kind](_read(item, folder) for item in entry["items"])
    if kind == "dict":
        return {_read(key, folder): _read(item, folder) for key, item in entry["items"]}
    return _read_file(entry, folder / entry["file"])


def _read_file(entry: Entry, path: Path) -> Any:
    library, _, kind = entry["type"].partition(".")
    if not kind:
        return path.read_bytes() if library == "bytes" else path
    if library == "numpy":
        return import_module("numpy").load(path, allow_pickle=False)
    if library == "pyarrow":
        return import_module("pyarrow.parquet").read_table(path)
    frame = import_module(library).read_parquet(path)
    if kind != "Series":
        return frame
    if library == "polars":
        return frame.to_series()
    series = frame.iloc[:, 0]
    return series if entry["has_name"] else series.rename(None)
