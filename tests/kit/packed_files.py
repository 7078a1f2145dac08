"""Files that hide a text, as the usual libraries write them."""

import bz2
import gzip
import io
import lzma
import tarfile
import tempfile
import zipfile
import zlib
from pathlib import Path

import duckdb
import pandas as pd
from reportlab.pdfgen.canvas import Canvas


def _table(text):
    # Parquet's footer has the smallest and the largest value as they are.
    return pd.DataFrame({"n": 1, "note": [f"{text[:9]}{n}" for n in range(300)] + [text, "~"]})


def _written(write):
    file = io.BytesIO()
    write(file)
    return file.getvalue()


def csv(text):
    return _table(text).to_csv().encode()


def zipped(**members):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in members.items():
            archive.writestr(name, content)
    return file.getvalue()


def tarred(content):
    file, member = io.BytesIO(), tarfile.TarInfo("member")
    member.size = len(content)
    with tarfile.open(fileobj=file, mode="w") as archive:
        archive.addfile(member, io.BytesIO(content))
    return file.getvalue()


def parquet(text, **options):
    return _table(text).to_parquet(**options)


def warehouse(text):
    """Return a DuckDB database whose string compression hides a text."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "shop.duckdb")
        with duckdb.connect(path) as db:
            db.execute('CREATE SCHEMA raw; CREATE TABLE raw."a""b" (n INT, note TEXT)')
            note = "range || ' signed in with ' || if(range = 2500, $1, $1[:9])"
            rows = f"SELECT range, {note} FROM range(50000)"
            db.execute(f'INSERT INTO raw."a""b" {rows}', [text])
        return path.read_bytes()


def pdf(text, **options):
    canvas = Canvas(io.BytesIO(), pageCompression=1, **options)
    canvas.drawString(50, 50, f"Signed in with {text} today")
    return canvas.getpdfdata()


PACKERS = {
    "csv": csv,
    "csv.gz": lambda text: gzip.compress(csv(text)),
    "git-object": lambda text: zlib.compress(b"blob 0\0" + csv(text), 1),
    "csv.bz2": lambda text: bz2.compress(csv(text)),
    "csv.xz": lambda text: lzma.compress(csv(text)),
    "zip": lambda text: zipped(first=b"", second=csv(text)),
    "xlsx": lambda text: _written(lambda file: _table(text).to_excel(file, engine="xlsxwriter")),
    "gz.tar.gz": lambda text: gzip.compress(tarred(gzip.compress(csv(text)))),
    "parquet": parquet,
    "parquet.zip": lambda text: zipped(table=parquet(text, compression="zstd")),
    "feather": lambda text: _written(_table(text).to_feather),
    "pdf": pdf,
    "utf-16.csv": lambda text: csv(text).decode().encode("utf-16"),
    "utf-16-be.csv.gz": lambda text: gzip.compress(csv(text).decode().encode("utf-16-be")),
}
"""For each ending of a file's name, the function that returns such a file with a text."""
