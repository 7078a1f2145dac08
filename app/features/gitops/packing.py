"""Packs a folder of a Git tree in a separate process, never running its content."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from pathlib import Path

from app.client.code_lock import lock_key
from app.client.code_packing import commands_in, pack
from app.features.gitops.code_checkout import CodeCheckout
from app.features.gitops.git import open_repository
from app.features.gitops.messages import PackedJobs, PackRequest
from app.features.gitops.offline_lock import NotLocked, convert_lock
from engine.core.errors import InvalidDocument, Problem


def pack_folder(folder: Path, request: PackRequest) -> Iterator[PackedJobs]:
    """Yield an archive or a problem for each group of jobs that get the same lock."""
    root = Path(request.scratch, "checkout").resolve()
    documents = [root / path for path in request.document_files]
    try:
        root.mkdir()
        with open_repository(folder, request.checkout) as git:
            checkout = CodeCheckout(git, request.folder.tree, root, request.folder.path)
            checkout.write(documents)
    except Exception as error:  # whatever a folder holds, the other folders are still packed
        yield _failure([*request.documents], error, root)
        return
    groups: dict[Hashable, list[str]] = {}
    for key, document in request.documents.items():
        groups.setdefault(lock_key(checkout.folder, commands_in(document)), []).append(key)
    for number, keys in enumerate(groups.values()):
        commands = [line for key in keys for line in commands_in(request.documents[key])]
        path = Path(request.scratch, f"{number}.tar")
        try:
            with path.open("w+b") as archive:
                packed = pack(
                    checkout.folder,
                    commands,
                    archive,
                    documents=documents,
                    resolve=convert_lock,
                    commit=request.commit,
                )
        except Exception as error:  # such as for a value of the wrong type in pyproject.toml
            yield _failure(keys, error, root)
        else:
            left_out = checkout.left_out | packed.selection.left_out
            yield PackedJobs(keys, str(path), packed.code.digest, left_out)


def _failure(keys: list[str], error: Exception, root: Path) -> PackedJobs:
    """Describe an error without the temporary path, so that it is the same at each sync."""
    if isinstance(error, InvalidDocument):
        problem = error.problems[0]
    else:
        cause = error.strerror if isinstance(error, OSError) else repr(error)
        problem = Problem("code", f"the folder cannot be packed: {cause}")
    reason = problem.reason.replace(f"{root}/", "").replace(str(root), "the repository")
    return PackedJobs(
        keys, problem=Problem("code", reason, problem.hint), needs_lock=isinstance(error, NotLocked)
    )
