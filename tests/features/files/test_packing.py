"""The limits and the locked packages of a job's code."""

import io
import json
import os
import subprocess
import tomllib

import pytest

from app.cli.command_warnings import command_warnings
from app.client.code_files import select_files
from app.client.code_lock import lock_of, template_commands
from app.client.code_packing import pack
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.files.code_archive import import_folders
from engine.files.uv import find_uv
from tests.kit.projects import package_index, write_files

PROJECT = '[project]\nname = "sales"\nversion = "1"\ndependencies = ["tiny"]\n'
OTHER_LOCK = """package = [{name = "tiny", version = "1.0"}, {name = "pytest", version = "8"}]"""
INLINE = '# /// script\r\n# dependencies = ["tiny", "chronos-client"]\r\n# ///\r\n'


def names(folder):
    return [file.name for file in select_files(folder).files]


def locked(folder, *commands, earlier=()):
    lock = lock_of(folder, names(folder), commands, earlier)
    return {each["name"]: each["version"] for each in tomllib.loads(lock.decode())["packages"]}


@pytest.fixture
def index(tmp_path_factory, monkeypatch):
    with package_index(tmp_path_factory.mktemp("index") / "simple", monkeypatch) as index:
        for name in ("tiny", "httpx", "papermill", "ipykernel", "chronos_client"):
            index.publish(name, "1.0")
        yield index


def test_a_folder_that_is_too_large_is_refused_without_reading_it(tmp_path):
    write_files(tmp_path, {"main.py": "", "data/all.parquet": ""})
    os.truncate(tmp_path / "data/all.parquet", limits.CODE_SIZE.maximum)
    assert len(names(tmp_path)) == 2
    os.truncate(tmp_path / "data/all.parquet", 50 * 10**9)
    with pytest.raises(InvalidDocument, match=r"256 MiB .* data/all.parquet \(50 GB\)"):
        names(tmp_path)


def test_too_many_files_are_refused_with_their_folder(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "CODE_FILES", limits.CODE_FILES._replace(maximum=3))
    write_files(tmp_path, {f"images/cats/{number}": "" for number in range(9)})
    with pytest.raises(InvalidDocument, match=r"3 files .* images/cats"):
        names(tmp_path)


@pytest.mark.parametrize(
    ("files", "command", "expected"),
    [
        ({"main.py": ""}, "python main.py", []),
        ({"pyproject.toml": PROJECT}, "dbt run", ["tiny"]),
        ({"requirements.txt": "-r a.txt", "a.txt": "tiny\r\n".encode("utf-16")}, "x", ["tiny"]),
        ({"main.py": INLINE, "requirements.txt": "none"}, "python ./main.py", ["httpx", "tiny"]),
        ({"requirements.txt": "tiny"}, "a.ipynb", ["ipykernel", "papermill", "tiny"]),
    ],
)
def test_declared_packages_are_locked(tmp_path, index, files, command, expected):
    write_files(tmp_path, files)
    assert [*locked(tmp_path, command)] == expected


def short_form(**values):
    return {"template": "data-pipeline/any", "values": values}


def rendered(**env):
    command = {"run": "#!/bin/bash", "env": env}
    return {"tags": {"chronos-template": "data-pipeline/any"}, "dispatch": {"command": command}}


@pytest.mark.parametrize(
    ("document", "expected"),
    [
        (short_form(script="./my jobs/a.py", tries=3), ["httpx", "tiny"]),
        (short_form(script="/my jobs/a.py"), []),
        (short_form(notebook="my jobs/a.ipynb"), ["ipykernel", "papermill"]),
        (short_form(script="plain.py", arguments="out.ipynb"), []),
        (short_form() | {"values": "invalid"}, []),
        (rendered(SCRIPT="my jobs/a.py"), ["httpx", "tiny"]),
        (rendered(NOTEBOOK="my jobs/a.ipynb"), ["ipykernel", "papermill"]),
        (rendered(NOTEBOOK="my jobs/a.ipynb") | {"tags": {}}, []),
    ],
)
def test_the_values_of_a_template_decide_what_is_locked(tmp_path, index, document, expected):
    write_files(tmp_path, {"my jobs/a.py": INLINE, "my jobs/a.ipynb": "{}", "plain.py": ""})
    assert [*locked(tmp_path, *template_commands(document))] == expected


def wheel_url(index, login="", query=""):
    return f"{index.url.replace('//', f'//{login}')}tiny/tiny-1.0-py3-none-any.whl{query}"


@pytest.mark.parametrize(
    "parts", [{"login": "ci:${TOKEN}@"}, {"login": "hunter2hunter2@"}, {"query": "?t=${TOKEN}"}]
)
def test_a_credential_in_a_url_never_reaches_the_lock(tmp_path, index, monkeypatch, parts):
    monkeypatch.setenv("TOKEN", "hunter2hunter2")
    write_files(tmp_path, {"requirements.txt": f"tiny @ {wheel_url(index, **parts)}"})
    with pytest.raises(InvalidDocument, match="package tiny has a credential") as refusal:
        pack(tmp_path, [], io.BytesIO())
    assert "hunter2" not in str(refusal.value)


def test_a_credential_of_the_index_never_reaches_the_lock(tmp_path, index, monkeypatch):
    monkeypatch.setenv("UV_DEFAULT_INDEX", index.url.replace("//", "//ci:hunter2@"))
    write_files(tmp_path, {"requirements.txt": "tiny"})
    assert b"hunter2" not in pack(tmp_path, [], io.BytesIO()).lock


def test_an_earlier_lock_with_a_credential_is_not_reused(tmp_path, index):
    write_files(tmp_path, {"requirements.txt": "tiny"})
    clean = lock_of(tmp_path, ["requirements.txt"], [])
    earlier = clean.replace(b"http://", b"http://ci:hunter2@")
    assert lock_of(tmp_path, ["requirements.txt"], [], [earlier]) == clean != earlier


def test_a_projects_own_lock_with_a_credential_is_refused(tmp_path):
    source = '{type = "git", url = "https://ci:hunter2@example.org/lib.git", commit-id = "0"}'
    write_files(tmp_path, {"pylock.toml": f'[[packages]]\nname = "lib"\nvcs = {source}'})
    with pytest.raises(InvalidDocument, match="package lib has a credential"):
        pack(tmp_path, [], io.BytesIO())


@pytest.mark.parametrize(
    ("dbt", "files", "python"),
    [
        ("1.11.17", {}, ">=3.11,<3.14"),
        ("1.11.17", {"pyproject.toml": '[project]\nrequires-python = ">=3.14"'}, ">=3.14,>=3.14"),
        ("1.11.17", {".python-version": "3.12"}, "3.12"),
        ("1.12.0", {}, ">=3.11"),
    ],
)
def test_dbt_gets_a_python_on_which_it_starts(tmp_path, index, dbt, files, python):
    index.publish("dbt_core", dbt)
    (index.folder / "dbt_core").rename(index.folder / "dbt-core")
    write_files(tmp_path, {"requirements.txt": "dbt-core"} | files)
    lock = lock_of(tmp_path, names(tmp_path), [])
    assert tomllib.loads(lock.decode())["tool"]["chronos"]["python"] == python
    without_limit = lock.replace(b",<3.14", b"")
    assert lock_of(tmp_path, names(tmp_path), [], [without_limit]) == lock


def test_a_new_package_leaves_the_others_at_their_versions(tmp_path, index):
    write_files(tmp_path, {"requirements.txt": "tiny"})
    earlier = lock_of(tmp_path, ["requirements.txt"], [])
    index.publish("tiny", "2.0")
    write_files(tmp_path, {"requirements.txt": "tiny\nhttpx"})
    assert locked(tmp_path, earlier=[earlier]) == {"httpx": "1.0", "tiny": "1.0"}


@pytest.mark.parametrize(
    "lock",
    [
        {"job/poetry.lock": OTHER_LOCK, "job/requirements.txt": "tiny==2.0"},
        {"uv.lock": OTHER_LOCK.replace("}]", '}, {name = "sales", source = {virtual = "job"}}]')},
        {"uv.lock": OTHER_LOCK.replace("1.0", "2.0"), "job/requirements.txt": "tiny==1.0"},
        {"job/requirements.txt": "tiny==1.0 \\\n    --hash=sha256:0\npytest==8"},
    ],
    ids=["poetry", "workspace", "unrelated workspace", "pip-tools"],
)
def test_another_tools_lock_decides_the_versions(tmp_path, index, lock):
    index.publish("tiny", "2.0")
    write_files(tmp_path, lock | {"job/pyproject.toml": PROJECT})
    assert locked(tmp_path / "job") == {"tiny": "1.0"}


def test_the_members_of_a_workspace_are_imported_from_the_code(tmp_path, index):
    root = PROJECT.replace("tiny", "lib") + '[tool.uv.workspace]\nmembers = ["packages/*"]\n'
    root += "[tool.uv.sources]\nlib = {workspace = true}\n"
    member = PROJECT.replace("sales", "lib")
    write_files(tmp_path, {"pyproject.toml": root, "packages/lib/pyproject.toml": member})
    subprocess.run([find_uv(), "lock", "--quiet"], cwd=tmp_path, check=True)
    assert locked(tmp_path) == {"tiny": "1.0"}
    assert "/code/packages/lib/src" in import_folders(
        "/code", lock_of(tmp_path, names(tmp_path), [])
    )


@pytest.mark.parametrize("member", ["../lib", "my lib"])
def test_a_member_that_a_run_cannot_import_is_refused(tmp_path, index, member):
    root = PROJECT.replace("tiny", "lib") + f'[tool.uv.workspace]\nmembers = ["{member}"]\n'
    root += "[tool.uv.sources]\nlib = {workspace = true}\n"
    folder = tmp_path / "job"
    write_files(folder, {"pyproject.toml": root})
    write_files(folder / member, {"pyproject.toml": PROJECT.replace("sales", "lib")})
    subprocess.run([find_uv(), "lock", "--quiet"], cwd=folder, check=True)
    with pytest.raises(InvalidDocument, match="cannot import the workspace member"):
        locked(folder)


def test_the_users_own_lock_decides(tmp_path, index):
    write_files(tmp_path, {"pyproject.toml": PROJECT})
    subprocess.run([find_uv(), "lock", "--quiet"], cwd=tmp_path, check=True)
    index.publish("tiny", "2.0")
    assert locked(tmp_path) == {"tiny": "1.0"}
    assert locked(tmp_path, "a.ipynb")["tiny"] == "1.0"
    write_files(tmp_path, {"pyproject.toml": PROJECT.replace("tiny", "httpx")})
    with pytest.raises(InvalidDocument, match="uv lock"):
        locked(tmp_path)


@pytest.mark.parametrize(
    ("files", "cause"),
    [
        ({"requirements.txt": "pandsa"}, "pandsa"),
        ({"pyproject.toml": "[project"}, "pyproject.toml"),
        ({"environment.yml": "dependencies: [pandas]"}, "export them to requirements.txt"),
        ({"setup.cfg": "[options]\ninstall_requires = tiny"}, "export them to requirements.txt"),
        ({"pyproject.toml": PROJECT.replace("tiny", "tiny>1"), "poetry.lock": OTHER_LOCK}, "tiny"),
    ],
)
def test_packages_that_cannot_be_locked_are_refused(tmp_path, index, files, cause):
    write_files(tmp_path, files)
    with pytest.raises(InvalidDocument, match=cause):
        locked(tmp_path)


def test_an_index_that_does_not_respond_is_named_as_the_cause(tmp_path, index, monkeypatch):
    monkeypatch.setenv("UV_HTTP_RETRIES", "0")
    index.RequestHandlerClass = lambda *request: None  # it closes each connection at once
    write_files(tmp_path, {"requirements.txt": "tiny"})
    with pytest.raises(InvalidDocument, match="the package index does not respond"):
        locked(tmp_path)


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("mytool --all", ["will not be found", "/bin/mytool"]),
        ("sh train.sh", ["starts in its user's home", "--code ."]),
        ("cat /etc/hosts", ["but your shell runs"]),
        ("/no/such/tool", ["does not exist"]),
        ("cd /tmp && mytool", []),
        ("sh -c true", []),
    ],
)
def test_a_program_that_the_job_will_not_find_gets_a_warning(tmp_path, monkeypatch, line, expected):
    write_files(tmp_path, {"bin/mytool": "#!/bin/sh", "bin/cat": "#!/bin/sh", "train.sh": ""})
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:/usr/bin:/bin")
    warnings = " ".join(command_warnings(line, "", {}, is_here=True))
    assert bool(warnings) == bool(expected)
    assert all(part in warnings for part in expected)


@pytest.mark.parametrize(
    ("line", "tags", "is_refused"),
    [
        ('day = "2026-12-01"', [], True),
        ("day: date = date.today()", [], True),
        ('day = "2026-12-01"', ["parameters"], False),
        ("day = pd.Timestamp(day)", [], False),
        ('day = os.environ.get("CHRONOS_DATE", "2026-12-01")', [], False),
    ],
)
def test_a_notebook_must_not_overwrite_its_date(tmp_path, index, line, tags, is_refused):
    cell = {"cell_type": "code", "metadata": {"tags": tags}, "source": ["import os\n", line]}
    write_files(tmp_path, {"a.ipynb": json.dumps({"cells": [cell]})})
    if is_refused:
        with pytest.raises(InvalidDocument, match="would ignore the run's date"):
            pack(tmp_path, ["a.ipynb"], io.BytesIO())
    else:
        assert pack(tmp_path, ["a.ipynb"], io.BytesIO()).lock


@pytest.mark.parametrize("command", ["My Report.ipynb", "./a.ipynb -p region EU"])
def test_a_notebook_that_a_shell_would_get_is_refused(tmp_path, command):
    write_files(tmp_path, {"a.ipynb": "{}", "My Report.ipynb": "{}"})
    with pytest.raises(InvalidDocument, match="cannot run the notebook"):
        pack(tmp_path, [command], io.BytesIO())
    assert pack(tmp_path, ["jupyter execute a.ipynb"], io.BytesIO()).code
