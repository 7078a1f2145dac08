"""Which of the files that a command leaves are stored."""

import base64
import hashlib
import html
import json
import os
import pprint
import textwrap
from urllib.parse import quote, quote_plus
from xml.sax.saxutils import escape

import pytest

from engine.core import limits
from engine.dispatch.commands.result_files import HAS_SECRET, store_files
from engine.files.store import CHUNK_BYTES
from tests.kit.projects import write_files

SECRET = 'long-"secret"-with/<signs>'


def problems(folder, *secrets):
    """Store a folder, and return the problem of each file. A stored file has none."""
    files, _ = store_files(
        folder, secrets, lambda chunks: hashlib.sha256(b"".join(chunks)).hexdigest()
    )
    for file in files:
        assert (
            file.problem
            or file.digest == hashlib.sha256((folder / file.name).read_bytes()).hexdigest()
        )
    return {file.name: file.problem for file in files}


@pytest.mark.parametrize(
    "content",
    [
        json.dumps({"token": SECRET}).encode(),
        bytes(CHUNK_BYTES - 5) + SECRET.encode(),
        SECRET.encode("utf-16"),
        base64.b64encode(f"user:{SECRET}".encode()),
        b"password=hunter22",
    ],
    ids=["json", "across-chunks", "utf-16", "base64", "part-of-url"],
)
def test_a_file_with_a_secret_is_withheld(tmp_path, content):
    write_files(tmp_path, {"leak": content, "fine": "long-secret"})
    found = problems(tmp_path, SECRET, "postgres://etl:hunter22@db/shop")
    assert found == {"fine": "", "leak": HAS_SECRET}


KEY = (
    "-----BEGIN KEY-----\n" + "".join(f"{letter * 64}\n" for letter in "abc") + "-----END KEY-----"
)


@pytest.mark.parametrize("secret", [SECRET, "wJalr/K7MD+bPx Rfi", "pä\\ss'wörd&1", "+/+/", KEY])
@pytest.mark.parametrize(
    "escaped",
    [
        quote,
        quote_plus,
        ascii,
        html.escape,
        lambda text: escape(text, {'"': "&quot;", "'": "&apos;"}),
        lambda text: json.dumps(text, ensure_ascii=False).replace("/", "\\/"),
        lambda text: text.replace('"', '""'),
        lambda text: textwrap.indent(text, "    "),
        lambda text: pprint.pformat({"key": text}),
    ],
)
def test_an_escaped_secret_is_found(tmp_path, secret, escaped):
    write_files(tmp_path, {"leak": f"a {escaped(secret)} z", "fine": "long secret with signs"})
    assert problems(tmp_path, secret) == {"fine": "", "leak": HAS_SECRET}


def test_only_regular_files_with_plain_names_are_stored(tmp_path):
    write_files(tmp_path, {"a/März 1.csv": "1", "empty": "", "line\nbreak": "", "hunter22.txt": ""})
    (tmp_path / "file-link").symlink_to("/etc/hosts")
    (tmp_path / "folder-link").symlink_to("/etc")
    os.mkfifo(tmp_path / "pipe")
    found = problems(tmp_path, "hunter22")
    assert [name for name, problem in found.items() if not problem] == ["empty", "a/März 1.csv"]
    assert {"***.txt", "file-link", "folder-link", "line\ufffdbreak", "pipe"} < found.keys()


def test_files_beyond_the_limits_are_withheld(tmp_path):
    write_files(tmp_path, {f"{number:04}": "" for number in range(limits.RUN_FILES.maximum + 5)})
    os.truncate(tmp_path / "0001", limits.RUN_FILES_SIZE.maximum + 1)
    withheld = {name: problem for name, problem in problems(tmp_path).items() if problem}
    assert withheld.keys() == {"0001", "1000"}
    assert limits.RUN_FILES_SIZE.amount in withheld["0001"]
    assert limits.RUN_FILES.amount in withheld["1000"]


def test_the_value_of_a_step_does_not_count_toward_the_limit(tmp_path):
    write_files(tmp_path, {f"{number:04}": "" for number in range(limits.RUN_FILES.maximum)})
    write_files(tmp_path, {".chronos/value.json": "1"})
    assert not any(problems(tmp_path).values())


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file to another user")
def test_another_users_private_file_is_withheld(tmp_path):
    for name, mode in (("private", 0o600), ("public", 0o644)):
        (tmp_path / name).write_text("text")
        (tmp_path / name).chmod(mode)
        os.chown(tmp_path / name, 1, 1)
    assert problems(tmp_path) == {"private": "it belongs to another user", "public": ""}
