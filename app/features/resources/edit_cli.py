"""The `chronosctl edit` command, which opens a job or resource in the user's editor."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Callable, Iterable
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final

import typer

from app.cli.output import write
from app.cli.session import connected, print_notice, refuse
from app.client.api import ApiClient
from app.client.documents import SET_BY_CHRONOS, as_written
from app.client.errors import ApiError, Unreachable
from app.config.environment import editor_command
from app.features.resources.cli import Kind, Ref
from app.features.resources.stored import JOB, WORKFLOW, read_document, versioned_plural_of
from app.formats.document import parse, write_yaml
from app.formats.workflow_text import SOURCE, workflow_source_text
from engine.core.errors import InvalidDocument, Problem
from engine.model.workflows.workflow_document import KIND

Json = dict[str, Any]
ERROR_PREFIX: Final = "# not saved: "
HEAD: Final = "# chronosctl edit: "
_GENERATED_PREFIXES: Final = (HEAD, ERROR_PREFIX)


def edit(context: typer.Context, kind: Kind, ref: Ref) -> None:
    """Edit a job or resource in $VISUAL or $EDITOR, and save the result.

    If someone else saved a new version in the meantime, the save is refused and your text is kept
    in a file.
    """
    plural = versioned_plural_of(kind)
    with connected(context) as client:
        stored, save = _load_for_editing(client, plural, ref)
        head = f"{HEAD}{kind} {ref}, version {stored['version']}; '***' keeps a secret as it is\n"
        editable = {key: value for key, value in stored.items() if key not in SET_BY_CHRONOS}
        text = workflow_source_text(stored) if plural in WORKFLOW else write_yaml(editable)
        # readable only by its owner
        handle, path = tempfile.mkstemp(prefix="chronos-", suffix=".yaml")
        os.close(handle)
        file = Path(path)
        file.write_text(head + text, encoding="utf-8")
        version = _edit_until_saved(file, save)
        file.unlink()
    write(f"{kind} {ref} is at version {version}" if version else "nothing was changed")


def _load_for_editing(
    client: ApiClient, plural: str, ref: str
) -> tuple[Json, Callable[[Json], Json]]:
    """Return an editable document, and a function that saves it if its version is unchanged."""
    stored = read_document(client, plural, ref)
    version = stored["version"]
    if plural in (*JOB, *WORKFLOW):
        ref = stored["id"]
    else:
        stored = as_written(stored) | {"version": version}
    return stored, lambda document: client.request(
        "PUT", f"/api/v1/{plural}/{ref}", document=document, if_match=version
    )


def _edit_until_saved(file: Path, save: Callable[[Json], Json]) -> int:
    """Reopen the editor until the document saves, showing errors at the top of the file.

    Returns the new version, or 0 if nothing was changed.
    """
    is_faulty = False
    while True:
        before = file.read_text(encoding="utf-8")
        _open_editor(file)
        text = file.read_text(encoding="utf-8")
        if text == before:
            if is_faulty:
                refuse(f"not saved; the text is in {file}")
            return 0
        try:
            return int(save(_document(text))["version"])
        except InvalidDocument as error:
            errors = [str(problem) for problem in error.problems]
        except ApiError as error:
            if error.status != HTTPStatus.BAD_REQUEST:
                print_notice(f"the text is in {file}")
                raise
            errors = [f"{detail['field']}: {detail['reason']}" for detail in error.details]
        except Unreachable:
            print_notice(f"the text is in {file}")
            raise
        is_faulty = True
        file.write_text(
            _with_errors(text, errors or ["the server refused the document"]), encoding="utf-8"
        )


def _open_editor(file: Path) -> None:
    command = editor_command()
    try:
        code = subprocess.run([*command, str(file)], check=False).returncode
    except OSError as error:
        file.unlink()
        refuse(f"cannot start {command[0]}: {error.strerror}; set EDITOR to your editor")
    if code:
        refuse(f"{command[0]} exited with code {code}; the text is in {file}")


def _document(text: str) -> Json:
    documents = parse(text, "the text")
    if len(documents) != 1 or not isinstance(documents[0], dict):
        raise InvalidDocument(
            [
                Problem(
                    "the text",
                    "must contain exactly one YAML document",
                    "keep a single job or resource in the file",
                )
            ]
        )
    document = documents[0]
    if document.get("kind") == KIND:
        user_lines = (
            line
            for line in text.splitlines(keepends=True)
            if not line.startswith(_GENERATED_PREFIXES)
        )
        document[SOURCE] = "".join(user_lines)
    return document


def _with_errors(text: str, errors: Iterable[str]) -> str:
    """Prepend errors to the text as comments, replacing those of the previous attempt."""
    lines = [line for line in text.splitlines() if not line.startswith(ERROR_PREFIX)]
    comments = [ERROR_PREFIX + " ".join(error.split()) for error in errors]
    return "\n".join([*comments, *lines]) + "\n"
