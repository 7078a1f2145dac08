"""Maps optional libraries to the `chronos-cron` extras that install them.

The base installation contains only `chronosctl`. Code imports libraries normally, and the entry
points turn a missing one into a one-line install hint.
"""

from __future__ import annotations

import sys
from importlib.util import find_spec
from pathlib import Path
from typing import Final

UNAVAILABLE: Final = ("cel_expr_python", "onnxruntime") if sys.version_info >= (3, 15) else ()
"""Libraries that have no build for this version of Python, and that their extras leave out."""
OLDER_PYTHON_ADVICE: Final = "run Chronos with Python 3.14 or older"

LIBRARIES: Final = {
    "node": (
        *(
            "argon2",
            "cel_expr_python",
            "croniter",
            "duckdb",
            "cryptography",
            "fastapi",
            "fsspec",
            "h11",
            "holidays",
            "icalendar",
            "isal",
            "jsonschema_rs",
            "jwt",
            "numpy",
        ),
        *("orjson", "prometheus_client", "pyarrow", "pycrdt", "pycurl", "pysyncobj"),
        *("recurring_ical_events", "scipy", "uvicorn", "websockets"),
    ),
    "analytics": ("sklearn", "statsmodels", "pandas"),
    "search": ("huggingface_hub", "onnxruntime", "tokenizers"),
    "reports": ("markdown_it", "plotly", "pymupdf_fonts", "reportlab", "xlsxwriter"),
    "notify": ("apprise",),
    "grpc": ("grpc", "grpc_reflection", "google"),
    "aws": ("botocore",),
    "azure": ("azure",),
    "google": ("google",),
    "kafka": ("confluent_kafka",),
    "nats": ("nats",),
    "rabbitmq": ("aiormq",),
    "mqtt": ("paho",),
    "redis": ("redis",),
    "sql": ("asyncmy", "psycopg"),
    "ssh": ("asyncssh",),
    "traces": ("opentelemetry", "google", "grpc"),
    "mcp": ("mcp",),
    "plugins": ("wasmtime",),
    "console": ("streamlit", "anyio", "pygments", "starlette"),
}
"""The libraries of each extra. A shared library is attributed to the first extra listed."""


def missing_extra(extra: str) -> str | None:
    """Return an install hint if a library of an extra is missing, or None otherwise."""
    for library in LIBRARIES[extra]:
        if extra == "node" and library in UNAVAILABLE:
            continue  # the node starts, and refuses only what needs the library
        if find_spec(library) is None:
            return _install_hint(library, extra)
    return None


def explain(error: ModuleNotFoundError) -> str | None:
    """Return an install hint for a failed import, or None if no extra provides the library."""
    library = (error.name or "").partition(".")[0]
    for extra, libraries in LIBRARIES.items():
        if library in libraries:
            return _install_hint(library, extra)
    return None


def install_advice(extra: str) -> str:
    """Return how to add an extra: with `make` in the `.venv` of a checkout, otherwise with pip."""
    root = Path(__file__).resolve().parents[2]
    if Path(sys.prefix).resolve() == (root / ".venv").resolve():
        return f"start Chronos with make run EXTRAS={extra}"
    return f"run pip install 'chronos-cron[{extra}]'"


def _install_hint(library: str, extra: str) -> str:
    advice = OLDER_PYTHON_ADVICE if library in UNAVAILABLE else install_advice(extra)
    return f"{library} is not installed here; {advice}"
