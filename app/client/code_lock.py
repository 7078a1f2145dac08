"""Locks the Python packages that a job's code declares, with uv.

The lock is a `pylock.toml` (PEP 751) with a table of its own, `tool.chronos`. In that, `declared`
is a hash of what was locked, `python` is the interpreter that uv is asked for, and `paths` are
further folders of the code to import from.
"""

from __future__ import annotations

import hashlib
import json
import re
import subprocess
import tempfile
import tomllib
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any, Final, NamedTuple

from packaging.specifiers import InvalidSpecifier, SpecifierSet
from packaging.version import Version

from app.client.ignore_rules import decode_loosely
from app.client.lock_credentials import credential_problem
from engine.core.errors import InvalidDocument, Problem
from engine.files.code_archive import IMPORT_PATH, LOCK
from engine.files.names import name_problem
from engine.files.uv import find_uv, outage_in
from engine.model.jobs.code import notebook_of
from engine.model.jobs.job import TEMPLATE_TAG

NOTEBOOK_PACKAGES: Final = ("ipykernel", "papermill")
LOCK_TIMEOUT_S: Final = 600
SAVED_LOCKS: Final = ".chronos/pylock*.toml"
_MINOR_VERSIONS: Final = (*range(11, 30), 10, 9, 8)
"""The versions of Python 3 in the order of preference. The SDK needs 3.11 or later."""
_DBT_FOR_PYTHON_3_14: Final = Version("1.12.dev0")
"""Earlier versions of dbt Core install on Python 3.14 and later, but fail at their first import."""
_SDK: Final = re.compile(r"\bchronos[-_.]client\b", re.IGNORECASE)
_SDK_OVERRIDE: Final = "chronos-client; python_version < '0'"
"""Keeps uv from looking for the SDK in an index. It is not published, and machines supply it."""
_SDK_PACKAGES: Final = ("httpx",)
_INLINE: Final = re.compile(r"^# /// script\s*\n((?:#(?: .*|\s*)\n)+?)# ///\s*$", re.MULTILINE)
_SCRIPT: Final = re.compile(r"""[^\s"'=;&|()<>]+\.py\b""")
_QUOTED_SCRIPT: Final = re.compile(r"""["']([^\n"']+\.py)["']""")
_INCLUDE: Final = re.compile(r"^\s*(?:-r|-c|--requirement|--constraint)[ =]*(\S+)", re.MULTILINE)
_OWN_TABLE: Final = "\n[tool.chronos]\n"
_PIN: Final = re.compile(
    r"^([A-Za-z0-9][\w.-]*)(?:\[[^]]*\])? *== *([\w.!+]+)(?![\w.!+*])", re.MULTILINE
)
EXPORT_OPTIONS: Final = ("--no-dev", "--no-emit-workspace", "--no-emit-package", "chronos-client")


class Declaration(NamedTuple):
    """The packages that a folder declares.

    Attributes:
        source: the file that declares them, or "" if `requirements` has all.
        text: what in that file affects the lock.
        requirements: further packages, each as in `requirements.txt`.
        pins: the versions that packages must have if they are needed. `text` includes them.
    """

    source: str = ""
    text: str = ""
    requirements: tuple[str, ...] = ()
    requires_python: str = ""
    pins: tuple[str, ...] = ()


type Resolver = Callable[[Path, Declaration], str]
"""Returns the `pylock.toml` for what a folder declares, or raises `InvalidDocument`."""


def lock_of(
    folder: Path,
    names: Collection[str],
    commands: Collection[str],
    earlier: Iterable[bytes] = (),
    on_start: Callable[[], None] = lambda: None,
    resolve: Resolver | None = None,
) -> bytes:
    """Return the lock for a folder's code, or nothing if it needs no Python environment.

    Args:
        folder: the job's folder.
        names: the files that are packed.
        commands: the commands that run in it.
        earlier: locks that are reused if the same was declared. Otherwise, the first one's
            versions are kept where they still fit.
        on_start: called before uv starts, which can take a while.
        resolve: used instead of uv with the user's settings and package index.

    Raises:
        InvalidDocument: the packages cannot be locked.
    """
    declaration = _declaration(folder, names, commands)
    if any(map(notebook_of, commands)):
        if declaration.source == "pylock.toml" and '"papermill"' not in declaration.text:
            reason = "pylock.toml lacks the packages that run a notebook"
            raise InvalidDocument(
                [Problem("code", reason, f"add {' and '.join(NOTEBOOK_PACKAGES)}")]
            )
        declaration = declaration._replace(
            requirements=declaration.requirements + NOTEBOOK_PACKAGES
        )
    if _SDK.search(declaration.text + " ".join(declaration.requirements)):
        declaration = declaration._replace(requirements=declaration.requirements + _SDK_PACKAGES)
    pinned = read_text(folder, ".python-version").split()[:1] if ".python-version" in names else []
    lowest, python = _interpreter(declaration.requires_python, *pinned)
    if not (declaration.source or declaration.requirements):
        has_python = any(name.endswith(".py") for name in names)
        empty = 'lock-version = "1.0"\ncreated-by = "chronos"\npackages = []\n'
        return _with_settings(empty, "", python) if has_python else b""
    source, text, requirements, requires_python, _ = declaration
    hashed = [[source, text, requirements, requires_python], python]
    declared = hashlib.sha256(json.dumps(hashed).encode()).hexdigest()
    declared_text, previous = "\n".join([text, *requirements]), ""
    for lock in earlier:
        earlier_text = lock.decode(errors="replace")
        is_current = f'declared = "{declared}"' in earlier_text
        # A stored or saved lock may have credentials, which must not be used again.
        if is_current and not credential_problem(parse_toml(earlier_text, LOCK), declared_text):
            return _with_python_for_dbt(lock, lowest, python)
        previous = previous or earlier_text.partition(_OWN_TABLE)[0]
    members = _member_folders(folder, declaration)
    if resolve:
        resolved = resolve(folder, declaration)
    else:
        on_start()
        resolved = _resolve(folder, declaration, lowest, previous)
    if problem := credential_problem(parse_toml(resolved, "the lock"), declared_text):
        raise InvalidDocument([problem])
    return _with_python_for_dbt(_with_settings(resolved, declared, python, members), lowest, python)


def _with_python_for_dbt(lock: bytes, lowest: str, python: str) -> bytes:
    """Exclude the interpreters on which the locked dbt fails, unless the project asks for one."""
    is_range = python.endswith(f">={lowest}")
    if b"dbt-core" not in lock or not is_range or Version(lowest) >= Version("3.14"):
        return lock
    versions = [
        Version(package["version"])
        for package in parse_toml(lock.decode(errors="replace"), LOCK).get("packages", ())
        if package.get("name") == "dbt-core" and "version" in package
    ]
    if not versions or max(versions) >= _DBT_FOR_PYTHON_3_14:
        return lock
    before, after = (f"\npython = {json.dumps(each)}" for each in (python, f"{python},<3.14"))
    return lock.replace(before.encode(), after.encode())


def template_commands(document: Mapping[str, Any]) -> list[str]:
    """Return a command for each script or notebook that a job from a template runs from its code.

    The template is on the node, so the values decide. A script is a relative path that ends in
    `.py`. A notebook's variable must also have "notebook" in its name, because another value may
    name a notebook that the run writes.

    >>> values = {"notebook": "daily sales.ipynb", "output": "out.ipynb"}
    >>> template_commands({"template": "data-pipeline/jupyter-notebook", "values": values})
    ["'daily sales.ipynb'"]
    """
    commands = []
    for name, value in _template_values(document).items():
        is_relative_path = isinstance(value, str) and not value.startswith("/")
        if not is_relative_path:
            continue
        is_script = value.endswith(".py")
        is_notebook = value.endswith(".ipynb") and "notebook" in str(name).lower()
        if is_script or is_notebook:
            commands.append(f"'{value}'")
    return commands


def _template_values(document: Mapping[str, Any]) -> Mapping[Any, Any]:
    """Return a job's `values`. A rendered job, as in an export, has them in its `env`."""
    if "template" in document:
        return _mapping_at(document, "values")
    if TEMPLATE_TAG not in _mapping_at(document, "tags"):
        return {}
    return _mapping_at(document, "dispatch", "command", "env") or _mapping_at(
        document, "command", "env"
    )


def _mapping_at(tree: Any, *path: str) -> Mapping[Any, Any]:
    """Return a mapping in a document that is not validated yet, or an empty one."""
    for key in path:
        tree = tree.get(key) if isinstance(tree, Mapping) else None
    return tree if isinstance(tree, Mapping) else {}


def lock_key(folder: Path, commands: Collection[str]) -> tuple[bool | str, ...]:
    """Return a value that is equal for the commands of jobs that get the same lock."""
    scripts = [
        name
        for name in _mentioned_scripts(commands)
        if not name_problem(name)  # a path out of the folder is not packed
        and (folder / name).is_file()
        and _INLINE.search(read_text(folder, name))
    ]
    return any(map(notebook_of, commands)), *scripts


def saved_lock_path(folder: Path, commands: Collection[str]) -> Path:
    """Return the file in which the lock for some commands is saved in their folder."""
    key, path = lock_key(folder, commands), folder / LOCK
    suffix = hashlib.sha256(json.dumps(key).encode()).hexdigest()[:8]
    return path.with_name(f"pylock.{suffix}.toml") if any(key) else path


def saved_locks(folder: Path) -> Iterator[bytes]:
    """Yield the locks that `job lock` or an export has saved in a folder."""
    return (path.read_bytes() for path in sorted(folder.glob(SAVED_LOCKS)) if path.is_file())


def _mentioned_scripts(commands: Iterable[str]) -> list[str]:
    paths = (
        path
        for text in commands
        for path in (*_SCRIPT.findall(text), *_QUOTED_SCRIPT.findall(text))
    )
    return sorted({str(PurePosixPath(path)) for path in paths})


def _with_settings(lock: str, declared: str, python: str, paths: Sequence[str] = ()) -> bytes:
    settings = f"declared = {json.dumps(declared)}\npython = {json.dumps(python)}\n"
    if paths:
        settings += f"paths = {json.dumps(paths)}\n"
    return (lock + _OWN_TABLE + settings).encode()


def _declaration(folder: Path, names: Collection[str], commands: Iterable[str]) -> Declaration:
    """Return what a folder declares. As with `uv run`, a script's own metadata comes first."""
    packed = [name for name in _mentioned_scripts(commands) if name in names]
    scripts = [*_inline_metadata(folder, packed)]
    if scripts:
        return Declaration(
            requirements=tuple(
                str(package) for script in scripts for package in script.get("dependencies", ())
            ),
            requires_python=",".join(filter(None, (s.get("requires-python") for s in scripts))),
        )
    settings = (
        parse_toml(read_text(folder, "pyproject.toml"), "pyproject.toml")
        if "pyproject.toml" in names
        else {}
    )
    project, tools = settings.get("project", {}), settings.get("tool", {})
    python = str(project.get("requires-python", ""))
    text = json.dumps([project.get("dependencies"), tools.get("uv")], default=str)
    for name in ("uv.lock", "pylock.toml"):
        if name in names:
            lock = read_text(folder, name)
            python = python or str(parse_toml(lock, name).get("requires-python", ""))
            return Declaration(name, text + lock, (), python)
    if project.get("dependencies"):
        pins = _pinned_versions(folder, names)
        return Declaration("pyproject.toml", text + "\n".join(pins), (), python, pins)
    if "requirements.txt" in names:
        return Declaration(
            "requirements.txt", _requirements(folder, "requirements.txt"), (), python
        )
    # Ignoring another tool's declaration would let the job fail at its first import.
    uses_poetry = tools.get("poetry", {}).get("dependencies")
    uses_setuptools = "dependencies" in project.get("dynamic", ()) or any(
        "install_requires" in read_text(folder, name)
        for name in ("setup.cfg", "setup.py")
        if name in names
    )
    if uses_poetry or uses_setuptools or "environment.yml" in names or "Pipfile" in names:
        reason = "only uv.lock, pyproject.toml's [project] and requirements.txt declare packages"
        hint = "export them to requirements.txt; an empty one uses no packages"
        raise InvalidDocument([Problem("code", reason, hint)])
    return Declaration(requires_python=python)


def _pinned_versions(folder: Path, names: Collection[str]) -> tuple[str, ...]:
    """Return the versions that another tool has locked for a project, each as `NAME==VERSION`."""
    locks = [folder / name for name in ("poetry.lock", "pdm.lock") if name in names]
    locks += [
        parent / "uv.lock" for parent in folder.resolve().parents if _is_member(folder, parent)
    ]
    if locks:
        lock = parse_toml(read_text(locks[0].parent, locks[0].name), locks[0].name)
        packages = [package for package in lock.get("package", ()) if "version" in package]
        pins = [(str(package["name"]), str(package["version"])) for package in packages]
    elif "requirements.txt" in names:  # as pip-tools compiles it
        pins = _PIN.findall(_requirements(folder, "requirements.txt"))
    else:
        return ()
    # A package with several versions has one for each platform, between which uv chooses again.
    counts = Counter(name for name, _ in set(pins))
    return tuple(sorted({f"{name}=={version}" for name, version in pins if counts[name] == 1}))


def _is_member(folder: Path, workspace: Path) -> bool:
    """Return whether a folder above a project has a `uv.lock` that covers the project."""
    if not (workspace / "uv.lock").is_file():
        return False
    path = folder.resolve().relative_to(workspace).as_posix()
    packages = parse_toml(read_text(workspace, "uv.lock"), "uv.lock").get("package", ())
    return any(path in package.get("source", {}).values() for package in packages)


def _member_folders(folder: Path, declaration: Declaration) -> list[str]:
    """Return the folders from which the members of a uv workspace are imported."""
    if declaration.source != "uv.lock":
        return []
    lock = parse_toml(read_text(folder, "uv.lock"), "uv.lock")
    names = {*lock.get("manifest", {}).get("members", ())} - {"chronos-client"}
    members = {
        str(package.get("source", {}).get("editable", "."))
        for package in lock.get("package", ())
        if package.get("name") in names
    }
    paths: list[str] = []
    for member in sorted(members - {"."}):
        if name_problem(member) or not IMPORT_PATH.fullmatch(member):
            reason = f"a run cannot import the workspace member in {member}"
            hint = "move it into the job's code, to a path of letters, digits and `_.-/`"
            raise InvalidDocument([Problem("code", reason, hint)])
        paths += member, f"{member}/src"
    return paths


def _inline_metadata(folder: Path, scripts: Iterable[str]) -> Iterator[dict[str, Any]]:
    """Yield the metadata of each script that has any (PEP 723)."""
    for name in scripts:
        if block := _INLINE.search(read_text(folder, name)):
            yield parse_toml("\n".join(line[2:] for line in block[1].splitlines()), name)


def _requirements(folder: Path, name: str) -> str:
    """Return a requirements file together with those that it includes."""
    return "\n".join(requirement_files(folder / name, Path.is_file).values())


def requirement_files(first: Path, exists: Callable[[Path], bool]) -> dict[Path, str]:
    """Return the texts of a requirements file and its includes. Each is read after `exists`."""
    texts, waiting = dict[Path, str](), [first]
    while waiting:
        if (path := waiting.pop().resolve()) not in texts and exists(path):
            texts[path] = read_text(path.parent, path.name)
            waiting += (path.parent / other for other in _INCLUDE.findall(texts[path]))
    return texts


def read_text(folder: Path, name: str) -> str:
    """Return a file's text in a form that is the same in every checkout."""
    return decode_loosely((folder / name).read_bytes()).replace("\r\n", "\n")


def parse_toml(text: str, name: str) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise InvalidDocument([Problem("code", f"{name}: {error}", "correct its TOML")]) from None


def _interpreter(requires_python: str, pinned: str = "") -> tuple[str, str]:
    """Return the lowest version of Python to lock for, and the request for an interpreter.

    >>> _interpreter(">=3.9"), _interpreter("", "3.12.4")
    (('3.11', '>=3.9,>=3.11'), ('3.12', '3.12.4'))
    """
    if version := re.match(r"3\.\d+", pinned):
        return version[0], pinned
    with suppress(InvalidSpecifier):
        allowed = SpecifierSet(requires_python)
        for minor in _MINOR_VERSIONS:
            if f"3.{minor}.0" in allowed or f"3.{minor}.99" in allowed:
                return f"3.{minor}", ",".join(filter(None, (requires_python, f">=3.{minor}")))
    reason = f"no version of Python fits requires-python = {requires_python!r}"
    raise InvalidDocument([Problem("code", reason, "write a range such as >=3.11")])


def _resolve(folder: Path, declaration: Declaration, lowest: str, previous: str) -> str:
    source, requirements = declaration.source, [*declaration.requirements]
    export = ["export", "--locked", *EXPORT_OPTIONS]
    if source == "pylock.toml":
        return portable_lock(read_text(folder, source))
    if source == "uv.lock" and not requirements:
        return portable_lock(run_uv(folder, *export, "--format", "pylock.toml"))
    if source == "uv.lock":  # the additional packages must fit the locked ones
        source, requirements = "", [*requirements, run_uv(folder, *export, "--no-hashes")]
    with tempfile.TemporaryDirectory() as name:
        extra, overrides, lock = (Path(name, file) for file in ("in.txt", "sdk.txt", "pylock.toml"))
        extra.write_text("\n".join(requirements))
        overrides.write_text(_SDK_OVERRIDE)
        if previous:
            lock.write_text(previous)
        inputs = [*filter(None, [source]), str(extra), "--overrides", str(overrides)]
        if declaration.pins:
            (pins := Path(name, "pins.txt")).write_text("\n".join(declaration.pins))
            inputs += ["--constraints", str(pins)]
        run_uv(
            folder,
            "pip",
            "compile",
            *inputs,
            "--universal",
            "--python-version",
            lowest,
            "-o",
            str(lock),
        )
        return portable_lock(lock.read_text())


def portable_lock(lock: str) -> str:
    """Return a lock unchanged, unless it has a package that only this machine could install."""
    for package in parse_toml(lock, "the lock").get("packages", ()):
        files = (*package.get("wheels", ()), package.get("sdist", {}), package.get("archive", {}))
        is_local = any("path" in file or file.get("url", "").startswith("file:") for file in files)
        if is_local or "directory" in package:
            reason = f"the package {package.get('name')} is a path on this machine"
            hint = "remove it: the job can import its own folder, and src in it, without installing"
            raise InvalidDocument([Problem("code", reason, hint)])
    return lock


def run_uv(folder: Path, *arguments: str, env: Mapping[str, str] | None = None) -> str:
    """Return the output of a uv command, or raise `InvalidDocument`."""
    if (uv := find_uv()) is None:
        raise InvalidDocument([Problem("code", "uv is needed to lock packages", "pip install uv")])
    line = [str(uv), *arguments, "--no-header", "--no-progress", "--color", "never"]
    try:
        done = subprocess.run(  # the arguments are not passed to a shell
            line,
            cwd=folder,
            env=env,
            capture_output=True,
            text=True,
            timeout=LOCK_TIMEOUT_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        reason = f"its packages could not be locked within {LOCK_TIMEOUT_S} s"
        raise InvalidDocument([Problem("code", reason, "check the package index")]) from None
    if done.returncode and (outage := outage_in(done.stderr)):
        reason = f"the package index does not respond: {outage[:1_000]}"
        raise InvalidDocument([Problem("code", reason, "check the connection, and apply again")])
    if done.returncode:
        message = " ".join((done.stderr.partition("error: ")[2] or done.stderr).split())
        reason = f"its packages cannot be locked: {message[:1_000]}"
        raise InvalidDocument([Problem("code", reason, "correct the declared packages")])
    return done.stdout
