"""Tests that the console's scripts are sent compressed, and can be cached."""

import gzip

import pytest
from starlette.responses import PlainTextResponse
from starlette.testclient import TestClient

from app.console import compressed_files
from app.console.bundles import STATIC, bundle_url
from app.console.compressed_files import CompressedFiles

client = TestClient(CompressedFiles(PlainTextResponse("from Streamlit")))


def test_a_bundle_is_compressed_only_once(monkeypatch):
    first = client.get(bundle_url("table"))
    assert first.content == (STATIC / "table.js").read_bytes()
    assert int(first.headers["content-length"]) < len(first.content) / 2
    assert "immutable" in first.headers["cache-control"]
    monkeypatch.delattr(gzip, "compress")
    assert client.get(bundle_url("table")).content == first.content


def test_streamlits_own_scripts_are_compressed():
    url = next(url for url in compressed_files._files() if url.startswith("/static/js/index."))
    response = client.get(url)
    assert response.headers["content-encoding"] == "gzip"
    assert response.headers["content-type"].startswith("text/javascript")


@pytest.mark.parametrize(
    ("path", "encoding"),
    [("/app/static/table.js", "identity"), ("/app/static/none.js", "gzip"), ("/jobs", "gzip")],
)
def test_other_requests_are_passed_on(path, encoding):
    assert client.get(path, headers={"Accept-Encoding": encoding}).text == "from Streamlit"
