"""Replaces the folders that jobs and templates name with their packed code."""

from __future__ import annotations

import re
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Any, BinaryIO, Final

from app.cli.documents import (
    FileDocument,
    can_have_code,
    document_files,
    is_job,
    job_ref,
    reference,
)
from app.cli.session import print_notice, print_warning
from app.client.api import ApiClient
from app.client.code_lock import lock_key, saved_lock_path
from app.client.code_packing import PackedCode, commands_in, pack, upload
from app.client.errors import ApiError
from app.client.git_listing import EXPORTED_FILES
from engine.core.english import abridged_list, counted, file_size
from engine.core.errors import InvalidDocument, Problem
from engine.files.code_archive import LOCK, CodeArchive
from engine.model.jobs.code import code_document

LEFT_OUT_SHOWN: Final = 10


def pack_folders(client: ApiClient, entries: Sequence[FileDocument], *, dry_run: bool) -> None:
    """Pack the folder of each job that names one, and write its hash into the document.

    Unless it is a dry run, the code is uploaded. It has no effect until a job refers to it.

    Raises:
        InvalidDocument: a folder cannot be packed.
    """
    for folder, jobs in jobs_by_lock(entries):
        with TemporaryFile() as archive:
            packed = _pack(client, folder, jobs, archive, document_files(entries))
            outdated = (job for job in jobs if not _has(client, job, packed.code.digest))
            namespaces = {reference(job.document).partition("/")[0] for job in outdated}
            for namespace in () if dry_run else sorted(namespaces):
                upload(client, namespace, packed.code.digest, archive)
        for job in jobs:
            job.document["code"] = code_document(packed.code)


def jobs_by_lock(entries: Sequence[FileDocument]) -> list[tuple[Path, list[FileDocument]]]:
    """Group the jobs that have the same folder and get the same lock."""
    groups: dict[tuple[Path, Hashable], list[FileDocument]] = {}
    for entry in entries:
        if can_have_code(entry.document) and isinstance(path := entry.document.get("code"), str):
            folder = (entry.folder / Path(path).expanduser()).resolve()
            key = folder, lock_key(folder, commands_in(entry.document))
            groups.setdefault(key, []).append(entry)
    return [(folder, jobs) for (folder, _), jobs in groups.items()]


def _pack(
    client: ApiClient,
    folder: Path,
    jobs: Sequence[FileDocument],
    archive: BinaryIO,
    documents: Collection[Path],
) -> PackedCode:
    commands = [command for job in jobs for command in commands_in(job.document)]
    try:
        packed = pack(
            folder, commands, archive, _locks(client, jobs), _announce_locking, documents=documents
        )
    except InvalidDocument as error:
        raise InvalidDocument(
            replace(problem, field=f"{jobs[0].location}: {problem.field}")
            for problem in error.problems
        ) from None
    _report(folder, packed)
    return packed


def pack_locally(
    folder: Path,
    commands: Collection[str],
    target: Path,
    locks: Sequence[bytes] = (),
    *,
    documents: Collection[Path] = (),
) -> None:
    """Pack a folder for a run on this machine. `locks` are preferred to those that it has.

    Without them, its lock is saved in it, so that `apply` uses the packages that were tried.

    Raises:
        InvalidDocument: the folder cannot be packed.
    """
    with target.open("w+b") as archive:
        packed = pack(
            folder,
            commands,
            archive,
            on_locking=_announce_locking,
            documents=documents,
            preferred_locks=locks,
        )
    _report(folder, packed)
    if b"[[packages]]" in packed.lock and not locks:
        (path := saved_lock_path(folder, commands)).parent.mkdir(exist_ok=True)
        path.write_bytes(packed.lock)


def save_folders(client: ApiClient, jobs: Sequence[dict[str, Any]], parent: Path) -> None:
    """Unpack the code of jobs into new folders below `parent`, and make their documents name those.

    Raises:
        InvalidDocument: a folder cannot be written.
    """
    for job in jobs:
        folder = parent / job["code"]["digest"][:12]
        try:
            if not folder.exists():
                parent.mkdir(parents=True, exist_ok=True)
                with TemporaryFile() as archive, TemporaryDirectory(dir=parent) as scratch:
                    archive.writelines(client.download(*_download_request(job)))
                    (unpacked := Path(scratch, "code")).mkdir()
                    _unpack(CodeArchive(archive), unpacked)
                    unpacked.rename(folder)
        except OSError as error:
            problem = Problem("--code", f"{folder} cannot be written: {error.strerror}")
            raise InvalidDocument([problem]) from None
        job["code"] = str(folder)


def _unpack(archive: CodeArchive, folder: Path) -> None:
    """Unpack code so that packing it again gives the same files, whatever Git ignores there."""
    archive.unpack(folder)
    (listing := folder / EXPORTED_FILES).parent.mkdir(exist_ok=True)
    listing.write_text("".join(f"{name}\n" for name in archive.members), encoding="utf-8")


def _path(job: Mapping[str, Any]) -> str:
    return f"/api/v1/jobs/{job_ref(reference(job))}/code"


def _download_request(document: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    """Return the path and the parameters that download the code of a job or template."""
    if is_job(document):
        return f"{_path(document)}/download", {}
    ref = f"{document.get('category')}/{document.get('name')}"
    params = {"namespace": document.get("namespace"), "version": document.get("version")}
    return f"/api/v1/templates/{ref}/code/download", params


def _lock_requests(document: Mapping[str, Any]) -> list[tuple[str, dict[str, Any]]]:
    """Return the requests for the locks that a job or template may have had so far."""
    if is_job(document):
        names = filter(None, (document.get("name"), document.get("renamed_from")))
        return [(f"{_path({**document, 'name': name})}/download", {"name": LOCK}) for name in names]
    path, params = _download_request(document)
    return [(path, params | {"file": LOCK, "version": each}) for each in (params["version"], None)]


def _locks(client: ApiClient, jobs: Sequence[FileDocument]) -> Iterator[bytes]:
    """Yield the locks of some jobs, as far as they are needed."""
    for entry in jobs:
        for path, params in _lock_requests(entry.document):
            try:
                yield client.send("GET", path, params).content
            except ApiError as error:
                if error.code not in ("NOT_FOUND", "FORBIDDEN"):
                    raise


def _has(client: ApiClient, entry: FileDocument, digest: str) -> bool:
    """Return whether a job has this code already. Its editor may not be allowed to upload any."""
    if not is_job(entry.document):
        return False
    with suppress(ApiError):
        return bool(client.request("GET", _path(entry.document))["digest"] == digest)
    return False


def _announce_locking() -> None:
    print_notice("locking the packages with uv")


def _report(folder: Path, packed: PackedCode) -> None:
    files, left_out, ignored = packed.selection
    size = file_size(sum(file.size for file in files))
    # A lock can have several versions of a package, for different versions of Python.
    count = len({*re.findall(rb'(?m)^\[\[packages]]\s+name = "(.+)"', packed.lock)})
    packages = f" and {counted(count, 'locked package')}" if count else ""
    print_notice(
        f"code {packed.code.digest[:12]}: {counted(len(files), 'file')} ({size}){packages} "
        f"from {folder}"
    )
    if visible := [name for name in ignored if not name.startswith(".")]:  # not the caches of tools
        print_notice(f"ignored: {abridged_list(visible, LEFT_OUT_SHOWN)}")
    for name, reason in [*left_out.items()][:LEFT_OUT_SHOWN]:
        print_warning(f"{name} is left out, because {reason}")
    if len(left_out) > LEFT_OUT_SHOWN:
        print_warning(f"{counted(len(left_out) - LEFT_OUT_SHOWN, 'more file')} left out")
