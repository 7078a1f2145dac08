"""Tests that an extension's list settings accept the same text as the built-in ones."""

from typing import Annotated

import pytest
from pydantic import BeforeValidator, create_model
from pydantic_settings import NoDecode

from app.config.load import Config, Section, config_model, load_config
from engine.core.errors import InvalidDocument


class Account(Section):
    password: str


class NoteSettings(Section):
    tags: tuple[str, ...] = ("default",)
    ports: list[int] | None = None
    words: Annotated[tuple[str, ...], NoDecode, BeforeValidator(str.split)] = ()
    accounts: tuple[Account, ...] = ()


@pytest.fixture(scope="module")
def model() -> type[Config]:
    class WithNotes(config_model()):
        notes: NoteSettings = NoteSettings()

    return WithNotes


@pytest.fixture(autouse=True)
def with_notes(model, monkeypatch):
    monkeypatch.setattr("app.config.load.config_model", lambda: model)


@pytest.mark.parametrize(
    ("key", "text", "expected"),
    [
        ("tags", "a, b", ("a", "b")),
        ("tags", '["a,b"]', ("a,b",)),
        ("tags", "", ()),
        ("ports", "80,443", [80, 443]),
        ("ports", "80", [80]),
        ("ports", "null", None),
        ("words", "a,b c", ("a,b", "c")),
        ("accounts", '[{"password": "a,b"}]', (Account(password="a,b"),)),
    ],
)
def test_a_list_is_read_from_a_variable(key, text, expected, monkeypatch):
    monkeypatch.setenv(f"CHRONOS_NOTES__{key.upper()}", text)
    assert getattr(load_config().section(NoteSettings), key) == expected


def test_an_invalid_item_is_named_by_its_key(monkeypatch):
    monkeypatch.setenv("CHRONOS_NOTES__PORTS", "80,http")
    with pytest.raises(InvalidDocument, match=r"notes\.ports\.1"):
        load_config()


def test_malformed_objects_are_not_quoted_in_the_error(monkeypatch):
    monkeypatch.setenv("CHRONOS_NOTES__ACCOUNTS", '[{"password": "hunter2"')
    with pytest.raises(InvalidDocument) as raised:
        load_config()
    assert "hunter2" not in str(raised.value)


@pytest.mark.parametrize("name", ["worker", "include"])
def test_an_extension_keeps_a_section_with_a_reserved_name(name, monkeypatch, tmp_path):
    model = create_model("Config", __base__=Config, **{name: (NoteSettings, NoteSettings())})
    monkeypatch.setattr("app.config.load.config_model", lambda: model)
    (file := tmp_path / "chronos.yaml").write_text(f"{name}: {{tags: [mine]}}")
    for for_worker in (False, True):
        assert load_config(file, for_worker=for_worker).section(NoteSettings).tags == ("mine",)
