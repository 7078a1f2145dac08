"""Reads the text of PDF files and of tables. Each library is imported when a file needs it."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from importlib.util import find_spec
from typing import IO, TYPE_CHECKING, Any, Final

from engine.files.unpacking.signatures import Format, Unsearchable

if TYPE_CHECKING:
    from pypdf import PdfReader

logging.getLogger("pypdf").setLevel(logging.ERROR)  # it warns about each embedded font

BATCH_ROWS: Final = 4_096
BUFFER_BYTES: Final = 1 << 20


def pdf_texts(file: IO[bytes]) -> Iterator[bytes]:
    """Yield a document's properties, and the text, links and form fields of its pages."""
    document = _open_pdf(file)
    yield _lines(*(document.metadata or {}).values())
    for page in document.pages:
        annotations = [annotation.get_object() for annotation in page.annotations or ()]
        yield _lines(page.extract_text(), *annotations)


def pdf_attachments(file: IO[bytes]) -> Iterator[bytes]:
    """Yield the content of each file that is attached to a document."""
    for attachment in _open_pdf(file).attachment_list:
        yield attachment.content


def _open_pdf(file: IO[bytes]) -> PdfReader:
    from pypdf import PdfReader
    from pypdf.errors import DependencyError

    try:
        document = PdfReader(file)
        # A document that only restricts printing or copying has an empty password.
        is_readable = not document.is_encrypted or bool(document.decrypt(""))
    except DependencyError:  # a worker may lack the cipher
        is_readable = False
    if not is_readable:
        raise Unsearchable("it is encrypted")
    return document


def table_texts(file: IO[bytes], format_: Format) -> Iterator[bytes]:
    """Yield the values of a Parquet or Arrow file."""
    if find_spec("pyarrow"):
        for batch in _batches(file, format_):
            yield from map(_column_text, batch.columns)
    elif format_ is Format.PARQUET:  # a worker has only the base installation
        from engine.files.unpacking.parquet_pages import text_pages

        yield from text_pages(file)
    else:
        raise Unsearchable("reading it needs pyarrow")


def _batches(file: IO[bytes], format_: Format) -> Iterator[Any]:
    import pyarrow.ipc
    import pyarrow.parquet

    if format_ is Format.PARQUET:
        table = pyarrow.parquet.ParquetFile(file, buffer_size=BUFFER_BYTES, pre_buffer=False)
        yield from table.iter_batches(BATCH_ROWS, use_threads=False)
    else:
        table = pyarrow.ipc.open_file(file, options=pyarrow.ipc.IpcReadOptions(use_threads=False))
        yield from map(table.get_batch, range(table.num_record_batches))


def _column_text(column: Any) -> bytes:
    from pyarrow import types

    if types.is_floating(column.type) or types.is_temporal(column.type):
        return b""  # their digits could only match by accident
    try:
        return _lines(*column.drop_null().to_pylist())
    except OverflowError, ValueError, NotImplementedError:
        # Python cannot hold some values, such as an infinite date or invalid UTF-8.
        # The texts beside them are in the column's decompressed buffers.
        return b"\n".join(buffer.to_pybytes() for buffer in column.buffers() if buffer)


def _lines(*values: object) -> bytes:
    return ("\n" + "\n".join(map(str, values))).encode(errors="replace")
