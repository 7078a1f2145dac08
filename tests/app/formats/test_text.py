from __future__ import annotations

import gzip
import io
import zipfile
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.formats.text import (
    NotUnicode,
    declared_charset,
    decode,
    lines,
    read_bytes,
    stream_lines,
)
from engine.core.errors import InvalidDocument

MARKED = ["utf-8-sig", "utf-16", "utf-32"]
UNMARKED = ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]


def zipped(name: str) -> bytes:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr(name, "a")
    return file.getvalue()


@pytest.mark.parametrize("encoding", MARKED + UNMARKED)
def test_unicode_encoding_is_detected(encoding: str) -> None:
    text = "job: Büro Köln 🚀\r\nx: 1\n"
    assert decode(text.encode(encoding), "x") == text


@given(st.text(st.characters(codec="utf-8", exclude_characters="\x00")), st.sampled_from(MARKED))
def test_text_with_a_bom_round_trips(text: str, encoding: str) -> None:
    text = "a" + text  # a BOM inside the text is an ordinary character
    assert decode(text.encode(encoding), "x") == text


def test_code_page_must_be_given_and_is_never_guessed() -> None:
    data = "a\nSELECT 'Köln'".encode("cp1252")
    with pytest.raises(NotUnicode, match=r"x:2: is not UTF-8 text .*--encoding"):
        decode(data, "x", "")
    assert decode(data, "x", "cp1252").endswith("'Köln'")
    assert decode("Köln".encode("utf-8-sig"), "x", "cp1252") == "Köln"
    with pytest.raises(InvalidDocument, match="'klingon' is not known"):
        decode(data, "x", "klingon")


def test_encoding_option_is_not_suggested_where_it_does_not_exist() -> None:
    with pytest.raises(NotUnicode, match=r"\(save it as UTF-8\)"):
        decode(b"K\xf6ln", "x")


@pytest.mark.parametrize("encoding", ["", "cp1252"])
@pytest.mark.parametrize(
    "data",
    [gzip.compress(b"a", mtime=0), zipped("xl/workbook.xml"), b"a: b\nc\x00d"],
    ids=["gzip", "spreadsheet", "zero"],
)
def test_binary_file_is_not_mistaken_for_another_encoding(data: bytes, encoding: str) -> None:
    with pytest.raises(InvalidDocument, match=r"is not a text file.*unpack.*spreadsheet"):
        decode(data, "x", encoding)


def test_streamed_file_may_have_a_zero_byte_unless_it_is_binary() -> None:
    assert list(stream_lines(io.BytesIO(b"a,b\x00c\n"), "utf-8", 100)) == ["a,b\x00c\n"]
    with pytest.raises(InvalidDocument, match="is not a text file"):
        list(stream_lines(io.BytesIO(gzip.compress(b"a", mtime=0)), "utf-8", 100))


def test_lines_are_split_on_lf_crlf_and_cr() -> None:
    assert lines("a\rb\r\nc\nd\u2028e\x0cf") == ["a", "b", "c", "d\u2028e\x0cf"]


@pytest.mark.parametrize("ending", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("count", [0, 1, 5000])
def test_streamed_file_is_rejected_with_its_undecodable_line(count: int, ending: str) -> None:
    file = io.BytesIO(f"{f'good{ending}' * count}Köln{ending}end".encode("cp1252"))
    with pytest.raises(NotUnicode, match=rf"file:{count + 1}: is not UTF-8 text .*--encoding"):
        list(stream_lines(file, "utf-8", 100))
    assert list(stream_lines(file, "cp1252", 100))[-2:] == [f"Köln{ending}", "end"]


def test_overlong_line_is_rejected() -> None:
    with pytest.raises(InvalidDocument, match="file:2: is longer than 5"):
        list(stream_lines(io.BytesIO(b"a\n" + b"b" * 6), "utf-8", 5))


def test_missing_or_oversized_file_is_reported(tmp_path: Path) -> None:
    path = tmp_path / "x"
    with pytest.raises(InvalidDocument, match="No such file"):
        read_bytes(path)
    with pytest.raises(InvalidDocument, match="Is a directory"):
        read_bytes(tmp_path)
    path.write_bytes(b"x" * 2049)
    with pytest.raises(InvalidDocument, match="longer than 2 kB"):
        read_bytes(path, 2048)


def test_calendar_can_declare_its_encoding() -> None:
    assert declared_charset(b"X:1\r\nSUMMARY;CHARSET=WINDOWS-1252:a") == "WINDOWS-1252"
    assert declared_charset(b"SUMMARY:;CHARSET=x") == ""


def test_error_does_not_quote_a_secret() -> None:
    with pytest.raises(NotUnicode) as caught:
        decode(b"geheim\xf6", "x")
    assert "geheim" not in str(caught.value)


def test_replacement_character_is_ordinary_text() -> None:
    assert decode("Köln \ufffd".encode(), "x") == "Köln \ufffd"


def test_lone_utf_16_surrogate_is_rejected_with_its_line() -> None:
    data = "a\n".encode("utf-16-le") + b"\x00\xd8\n\x00" + "b".encode("utf-16-le")
    with pytest.raises(NotUnicode, match="x:2: is not UTF-16-LE text"):
        decode(data, "x")
