"""Turns a page of the manual into a shell script that does what its reader would do."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from textwrap import dedent

import yaml

from engine.model.kinds import KINDS

FENCE = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.DOTALL | re.MULTILINE)
CLIENT_COMMAND = re.compile(r"(^|\| |\$\()(\w+=\S+ )*(chronosctl|curl) |^(printf|echo|mv) [^/]*$")
"""A client, or a write in the current directory. Commands that change the machine are not run."""
MANUAL_RUN = re.compile(r"\bchronosctl (job (run|trigger)|workflow run) ")
"""These commands can meet an open scheduled run; see `between_runs` in `walkthrough.sh`."""
FILE_COMMENT = re.compile(r"# (?:(chronosctl .* -f )(\S+\.yaml).*|(\S+\.yaml))\n")
FUNCTIONS = Path(__file__).with_suffix(".sh")


@dataclass(frozen=True)
class Step:
    """A command, or a YAML document and the command that applies it, if any."""

    command: str
    document: str = ""
    file: str = ""

    @property
    def text(self) -> str:
        """The step on one line, by whose start `walkthroughs.yaml` refers to it."""
        return " ".join((self.document or self.command).removeprefix("chronosctl ").split())


@dataclass(frozen=True)
class Walkthrough:
    """What a page leaves to its reader. `walkthroughs.yaml` describes the fields."""

    setup: str = ""
    replace: dict[str, str] = field(default_factory=dict)
    before: dict[str, str] = field(default_factory=dict)
    files: dict[str, str] = field(default_factory=dict)
    exits_with_1: list[str] = field(default_factory=list)
    skip: dict[str, str] = field(default_factory=dict)
    stdin: dict[str, str] = field(default_factory=dict)
    prints: list[str] = field(default_factory=list)
    settings: dict[str, object] = field(default_factory=dict)
    clusters: list[str] = field(default_factory=list)

    def unmatched(self, page: Path) -> list[str]:
        """Return the entries that no longer refer to anything on the page."""
        texts = [step.text for step in steps(page)]
        starts = [*self.before, *self.files, *self.stdin, *self.exits_with_1, *self.skip]
        return [start for start in starts if not any(text.startswith(start) for text in texts)] + [
            old for old in self.replace if old not in page.read_text(encoding="utf-8")
        ]

    def script(self, page: Path, addresses: dict[str, str]) -> str:
        """Return the script that follows a page, with each of `addresses` replaced by its value."""
        lines = [FUNCTIONS.read_text(encoding="utf-8"), self.setup]
        before = dict(self.before)
        for step in steps(page):
            if step.text.startswith(tuple(self.skip)):
                continue
            lines += [before.pop(start) for start in list(before) if step.text.startswith(start)]
            lines += self._lines(step, addresses)
        return "\n".join(lines)

    def _lines(self, step: Step, addresses: dict[str, str]) -> Iterator[str]:
        def filled_in(text: str) -> str:
            for old, new in (self.replace | addresses).items():
                text = text.replace(old, new)
            return text

        def entry(table: dict[str, str]) -> str:
            return next((table[start] for start in table if step.text.startswith(start)), "")

        file = entry(self.files)
        if step.document:
            yield f"printf %s {shlex.quote(filled_in(step.document))} > {file or step.file}"
        if step.command and not file:
            yield f"echo {shlex.quote('$ ' + step.text[:100])}"
            tolerance = " || [ $? = 1 ]" if step.text.startswith(tuple(self.exits_with_1)) else ""
            stdin = entry(self.stdin) or "$PASSWORD"
            command = MANUAL_RUN.sub(r"between_runs \g<0>", filled_in(step.command))
            yield f'{{ {command}\n}} <<< "{stdin}"{tolerance}'


def steps(page: Path) -> Iterator[Step]:
    """Yield the client commands and the YAML documents of a page, in order."""
    for language, indented in FENCE.findall(page.read_text(encoding="utf-8")):
        block = dedent(indented)
        if language == "bash":
            lines = block.replace("\\\n", " ").splitlines()
            yield from (Step(line) for line in lines if CLIENT_COMMAND.search(line))
        elif language == "yaml" and (comment := FILE_COMMENT.match(block)):
            command = comment[1] + comment[2] if comment[1] else ""
            yield Step(command, block[comment.end() :], comment[2] or comment[3])
        elif language == "yaml":
            command = "chronosctl apply -f document.yaml" if _is_complete(block) else ""
            yield Step(command, block, "document.yaml")


def _is_complete(block: str) -> bool:
    """Return whether YAML describes a job or resource, unlike a fragment or a node's settings."""
    document = next(yaml.safe_load_all(block))
    return (
        isinstance(document, dict)
        and "name" in document
        and ("schedule" in document or document.get("kind") in {*KINDS, "workflow"})
    )
