from __future__ import annotations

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
    describe_undecodable_line,
    encoding_of,
    is_text,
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
    with pytest.raises(NotUnicode, match=r"x:2: is not UTF-8; .* 'Köln'.*name its encoding"):
        decode(data, "x")
    assert decode(data, "x", "cp1252").endswith("'Köln'")
    assert decode("Köln".encode("utf-8-sig"), "x", "cp1252") == "Köln"
    with pytest.raises(InvalidDocument, match="'klingon' is not known"):
        decode(data, "x", "klingon")


@pytest.mark.parametrize(
    ("data", "word"),
    [
        (b"\x1f\x8b\x08\x00", "gzip"),
        (zipped("runs.csv"), "ZIP archive"),
        (zipped("[Content_Types].xml"), "spreadsheet .*CSV UTF-8"),
        (zipped("docProps/app.xml"), "spreadsheet"),
        (b"PAR1\x15\x00", "Parquet"),
        (b"a: b\nc\x00d", "x:2: contains a zero byte"),
    ],
)
def test_binary_file_is_rejected_with_its_type(data: bytes, word: str) -> None:
    with pytest.raises(InvalidDocument, match=word):
        decode(data, "x")


def test_lines_are_split_on_lf_crlf_and_cr() -> None:
    assert lines("a\rb\r\nc\nd\u2028e\x0cf") == ["a", "b", "c", "d\u2028e\x0cf"]


def test_undecodable_line_does_not_affect_others() -> None:
    file = io.BytesIO("gut\rKöln\r\nende".encode("cp1252"))
    read = list(stream_lines(file, encoding_of(b"gut"), 100))
    assert [is_text(line) for line in read] == [True, False, True]
    assert "'Köln'" in describe_undecodable_line(read[1])[0]
    assert not file.closed
    with pytest.raises(ValueError, match="longer than 5"):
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


def test_invalid_byte_in_utf_8_is_not_mistaken_for_a_code_page() -> None:
    with pytest.raises(
        InvalidDocument, match="x:2: contains the byte 0xEB, which is invalid in UTF-8"
    ) as caught:
        decode("Köln\nZo".encode() + b"\xeb", "x")
    assert not isinstance(caught.value, NotUnicode), "no encoding would mend it"


def test_error_does_not_quote_a_secret() -> None:
    with pytest.raises(NotUnicode) as caught:
        decode(b"geheim\xf6", "x", is_secret=True)
    assert "geheim" not in str(caught.value)


def test_code_page_text_is_not_mistaken_for_damaged_utf_8() -> None:
    with pytest.raises(NotUnicode, match="is not UTF-8"):
        decode("惫寂骸鼻惫寂骸鼻 猫 狗".encode("gbk"), "x")


def test_invalid_byte_is_named_and_a_replacement_character_is_accepted() -> None:
    data = "Köln \ufffd\nKöln Zo".encode() + b"\xeb\n"
    first, second = stream_lines(io.BytesIO(data), "utf-8", 100)
    assert is_text(first)
    assert (
        describe_undecodable_line(second)[0] == "contains the byte 0xEB, which is invalid in UTF-8"
    )


def test_lone_utf_16_surrogate_affects_only_its_line() -> None:
    data = "a\n".encode("utf-16-le") + b"\x00\xd8\n\x00" + "b".encode("utf-16-le")
    read = list(stream_lines(io.BytesIO(data), "utf-16-le", 100))
    assert [is_text(line) for line in read] == [True, False, True]
    assert "UTF-16" in describe_undecodable_line(read[1])[0]
