"""Which files of a folder become a job's code."""

import io
import os
import subprocess

import pytest

from app.cli.code import _unpack
from app.cli.documents import document_files, read_files
from app.client.code_files import select_files
from app.client.code_packing import pack
from app.features.workers.agent.journal import Journal
from app.node.datadir import unpack
from engine.core.errors import InvalidDocument
from engine.files.code_archive import CodeArchive
from tests.kit.projects import write_files
from tests.kit.releases import FOLDER

KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\n" + "b3BlbnNzaC1rZXk" * 4


@pytest.fixture(autouse=True)
def home(tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("home")
    write_files(folder, {".gitconfig": "[user]\nname = Ann\nemail = ann@example.org\n"})
    monkeypatch.setenv("HOME", str(folder))
    monkeypatch.setenv("XDG_CONFIG_HOME", str(folder / ".config"))
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(folder / ".gitconfig"))
    return folder


def git(folder, *arguments):
    subprocess.run(["git", *map(str, arguments)], cwd=folder, check=True, capture_output=True)


def repository(folder, files):
    write_files(folder, files)
    git(folder, "init")
    git(folder, "add", ".")
    git(folder, "commit", "--message", "First")
    return folder


def empty(*names):
    return dict.fromkeys(names, "")


def names(folder):
    return [file.name for file in select_files(folder).files if "ignore" not in file.name]


def test_what_git_ignores_anywhere_stays_at_home(tmp_path, home):
    write_files(home, {".config/git/ignore": "secrets.yaml"})
    repository(tmp_path, {".gitignore": "*.csv\n/top.txt\nbuild/", "job/main.py": ""})
    write_files(tmp_path, {".git/info/exclude": "local_settings.py"})
    folder = tmp_path / "job"
    write_files(folder, empty("secrets.yaml", "local_settings.py", "a.csv", "build/x"))
    write_files(folder, empty("top.txt", "__pycache__/x", "any/pyvenv.cfg", "any/bin/python"))
    (folder / "nothing").mkdir()
    assert names(folder) == ["main.py", "top.txt"]
    assert select_files(folder).ignored == ["a.csv", "build/", "local_settings.py", "secrets.yaml"]


def test_a_tracked_file_is_packed_unless_it_was_deleted(tmp_path):
    repository(tmp_path, {".gitignore": "*.csv"} | empty("old.py", "seeds/ä.csv", "seeds/b.csv"))
    git(tmp_path, "add", "--force", "seeds/ä.csv")
    (tmp_path / "old.py").unlink()
    assert names(tmp_path) == ["seeds/ä.csv"]


def test_chronosignore_has_the_last_word(tmp_path):
    rules = {
        ".gitignore": "*.csv\n*.pkl\nbuild/\nprivate/",
        ".chronosignore": "notes/",
        "job/.chronosignore": "!model.pkl\r\n!build/\r\n!seed.csv\r\n!\r\n".encode("utf-16"),
    }
    repository(tmp_path, rules | empty("job/notes/x"))
    folder = tmp_path / "job"
    write_files(folder, empty("model.pkl", "old.pkl", "build/a/x", "data/seed.csv", "data/b.csv"))
    write_files(folder, empty("private/seed.csv"))
    assert names(folder) == ["build/a/x", "data/seed.csv", "model.pkl"]


def test_submodules_and_inner_repositories_choose_their_own_files(tmp_path):
    library = repository(tmp_path / "library", {".gitignore": "*.log", "a.csv": ""})
    folder = repository(tmp_path / "job", {".gitignore": "*.csv"})
    for name in ("lib", "absent"):
        git(folder, "-c", "protocol.file.allow=always", "submodule", "add", library, name)
    git(folder, "submodule", "deinit", "--force", "absent")
    write_files(folder, empty("lib/a.log"))
    repository(folder / "inner", {".gitignore": "*.log"} | empty("b.py", "b.log"))
    assert names(folder) == [".gitmodules", "inner/b.py", "lib/a.csv"]
    assert "git submodule update" in select_files(folder).left_out["absent"]


@pytest.mark.parametrize("outer_rules", [None, "dist/", "*"])
def test_a_folder_that_git_does_not_manage_follows_its_own_rules(tmp_path, home, outer_rules):
    write_files(home, {".config/git/ignore": "secrets.yaml"})
    if outer_rules:
        git(tmp_path, "init")
        write_files(tmp_path, {".gitignore": outer_rules})
    folder = tmp_path / "dist"
    write_files(folder, {".gitignore": "*.csv"} | empty("main.py", "a.csv", "secrets.yaml"))
    assert names(folder) == ["main.py"]
    assert not (folder / ".git").exists()


def test_the_repository_of_a_hook_is_not_taken_for_the_folders(tmp_path, monkeypatch):
    folder = repository(tmp_path / "job", empty("main.py"))
    write_files(folder, {".git/info/exclude": "local.py", "local.py": ""})
    monkeypatch.setenv("GIT_DIR", str(repository(tmp_path / "other", empty("a")) / ".git"))
    assert names(folder) == ["main.py"]


@pytest.mark.parametrize("needs_git", [".git/HEAD", "lib/.gitignore"])
def test_without_git_only_a_folder_without_its_rules_is_packed(tmp_path, monkeypatch, needs_git):
    monkeypatch.setenv("PATH", "")
    write_files(tmp_path, {".chronosignore": "*.log"} | empty("main.py", "a.log"))
    assert names(tmp_path) == ["main.py"]
    write_files(tmp_path, empty(needs_git))
    with pytest.raises(InvalidDocument, match="Git is needed"):
        names(tmp_path)


def test_a_repository_that_git_cannot_read_is_refused(tmp_path):
    write_files(repository(tmp_path, empty("main.py")), {".git/index": "damaged"})
    with pytest.raises(InvalidDocument, match="Git cannot list the files"):
        names(tmp_path)


def test_a_pointer_of_git_lfs_is_refused(tmp_path):
    write_files(tmp_path, {"model.bin": "version https://git-lfs.github.com/spec/v1\noid"})
    with pytest.raises(InvalidDocument, match=r"model\.bin is only a pointer"):
        names(tmp_path)


@pytest.mark.parametrize("line", ["password: hunter2", "pass: 'hunter2'", 'token: "dapi12"  # x'])
def test_a_dbt_profile_with_a_password_is_refused(tmp_path, line):
    write_files(tmp_path, {"dbt/profiles.yml": f"shop:\n  outputs:\n    dev:\n      {line}\n"})
    with pytest.raises(InvalidDocument, match=r"dbt/profiles\.yml has a password"):
        names(tmp_path)


@pytest.mark.parametrize("value", ["\"{{ env_var('PASSWORD') }}\"", '""', "", "# none"])
def test_a_dbt_profile_without_a_password_is_packed(tmp_path, value):
    write_files(tmp_path, {"profiles.yml": f"dev:\n  password: {value}\n  user: dbt\n"})
    assert names(tmp_path) == ["profiles.yml"]


def test_secrets_and_links_out_of_the_folder_are_left_out_and_reported(tmp_path):
    folder = tmp_path / "job"
    secrets = {
        ".env": "A=1",
        "prod.env": "A=1",
        ".netrc": "machine a login b password c",
        "secrets.toml": "password = 'c'",
        "token.json": "{}",
        ".streamlit/secrets.toml": "a = 1",
        "id": KEY,
        "account.json": KEY.replace("\n", "\\n"),
    }
    write_files(folder, secrets | {".env.example": "A=", "lib/a": "1", "../outside": "2"})
    write_files(folder, {".gitignore": "/lib/private", "lib/private": "3"})
    links = {"in": "lib", "out": "../outside", "lib/loop": "..", "env": ".env", "broken": "none"}
    links["public"] = "lib/private"
    for name, target in links.items():
        (folder / name).symlink_to(target)
    os.mkfifo(folder / "pipe")
    assert names(folder) == [".env.example", "in/a", "lib/a"]
    assert select_files(folder).left_out.keys() == {*secrets, *links, "in/loop"} - {"in"}


def test_only_the_documents_that_are_applied_are_left_out(tmp_path):
    countries = "- code: DE\n  name: Germany\n  template: de.html\n"
    pipeline = "from chronos_client import Pipeline\np = Pipeline('p')\n@p.step\ndef a(): ...\n"
    digests = set()
    for schedule in ("@daily", "@hourly"):
        job = f"name: a\nschedule: '{schedule}'\ncode: .\ncommand: ls\n"
        write_files(tmp_path, {"a.yaml": job, "countries.yaml": countries, "p.py": pipeline})
        documents = document_files(read_files([tmp_path / "a.yaml", tmp_path / "p.py"]))
        packed = pack(tmp_path, ["ls"], io.BytesIO(), documents=documents)
        digests.add(packed.code.digest)
    assert [file.name for file in packed.selection.files] == ["countries.yaml", "p.py"]
    assert len(digests) == 1


def test_exported_code_is_packed_as_it_was(tmp_path):
    folder = repository(tmp_path / "job", {".gitignore": "*.csv", "a.csv": ""})
    git(folder, "add", "--force", "a.csv")
    packed = pack(folder, [], io.BytesIO())
    (export := tmp_path / "export").mkdir()
    packed.archive.seek(0)
    _unpack(CodeArchive(packed.archive), export)
    assert pack(export, [], io.BytesIO()).code.digest == packed.code.digest


@pytest.mark.parametrize(
    "archive",
    sorted(FOLDER.glob("*/data/*.tar.gz")),
    ids=lambda path: f"{path.parents[1].name}-{path.name}",
)
def test_the_data_of_a_node_is_never_packed(tmp_path, archive):
    write_files(tmp_path, {"main.py": "", ".chronosignore": "!any/**"})
    unpack(archive, tmp_path / "any/where")
    assert names(tmp_path) == ["main.py"]
    assert [*select_files(tmp_path).left_out] == ["any/where"]
    with pytest.raises(InvalidDocument, match="data of a Chronos node"):
        names(tmp_path / "any/where")


def test_the_data_of_a_worker_is_not_packed_through_a_link_either(tmp_path):
    Journal(tmp_path / "worker").close()
    write_files(tmp_path, empty("main.py", "worker/setup/ca.crt"))
    (tmp_path / "setup").symlink_to("worker/setup")
    assert names(tmp_path) == ["main.py"]
