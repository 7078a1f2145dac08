"""Git on one repository.

It is fetched without a work tree, so it has no hooks and no filters here.
"""

from __future__ import annotations

import fcntl
import os
import re
import subprocess
import tempfile
from collections.abc import Container, Iterator, Mapping
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple

from app.gitops.asked import Checkout
from engine.core.errors import InvalidDocument, Problem

FILES_MAX: Final = 20_000
BYTES_MAX: Final = 64 << 20
PATIENCE_S: Final = 120
ENDINGS: Final = (".yaml", ".yml", ".json")
DEPTHS: Final = (50, 2_000)
"""So many commits of two branches are looked through for one that both have."""
_AUTHOR: Final = {
    f"GIT_{role}_{name}": text
    for role in ("AUTHOR", "COMMITTER")
    for name, text in (("NAME", "Chronos"), ("EMAIL", "chronos@localhost"))
}
_SYMLINK: Final = b"120000"
_SUBMODULE: Final = b"160000"
_LINE: Final = re.compile(rb"(\d{6}) (\w+) ([0-9a-f]{40,64}) +(\d+|-)\t(.*)", re.DOTALL)


class Listing(NamedTuple):
    """The entries of a tree that may hold documents, by path.

    Attributes:
        files: the Git hash of each file that is read.
        links: symbolic links that are named like such a file.
        ignored: why other entries that could hold documents are not read.
    """

    files: dict[str, str]
    links: list[str]
    ignored: dict[str, str]


@contextmanager
def opened(folder: Path, asked: Checkout) -> Iterator[Git]:
    """Git on what was fetched into a folder, by one at a time."""
    place = folder / sha256(asked.url.encode()).hexdigest()[:16]
    place.mkdir(parents=True, exist_ok=True)
    own = tempfile.TemporaryDirectory(prefix="chronos-git-")
    with (place / "in-use").open("w") as lock, own:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield Git(place, asked, Path(own.name))


class Git:
    """Runs Git on one repository, with nothing of this machine's settings.

    Args:
        folder: where what was fetched is kept.
        asked: the repository, and how to log in there.
        own: a folder for keys, which is gone afterwards.
    """

    def __init__(self, folder: Path, asked: Checkout, own: Path):
        self._folder = folder
        self._asked = asked
        self._own = own
        self._env = self._environment()
        if not (folder / "HEAD").exists():
            folder.mkdir(parents=True, exist_ok=True)
            self._run("init", "--quiet", "--bare", str(folder))

    def _environment(self) -> dict[str, str]:
        asked = self._asked
        settings = {
            "core.hooksPath": os.devnull,
            "protocol.allow": "never",
            **dict.fromkeys(("protocol.https.allow", "protocol.http.allow"), "always"),
            "protocol.ssh.allow": "always",
            # Or the token would go wherever an answer points.
            "http.followRedirects": "false",
            "gc.auto": "0",
        }
        if asked.header:
            settings[f"http.{asked.url}.extraHeader"] = asked.header
        if asked.proxy:
            settings["http.proxy"] = asked.proxy
        if asked.signers:
            settings["gpg.ssh.allowedSignersFile"] = self._file("signers", asked.signers)
        env = {
            "PATH": os.environ.get("PATH", os.defpath),
            "HOME": str(self._own),
            "LC_ALL": "C",
            "GIT_DIR": str(self._folder),
            "GIT_TERMINAL_PROMPT": "0",
            "GIT_CONFIG_NOSYSTEM": "1",
            "GIT_CONFIG_GLOBAL": os.devnull,
            "GIT_SSH_COMMAND": self._ssh(),
            "GIT_CONFIG_COUNT": str(len(settings)),
        }
        if asked.ca:
            env["GIT_SSL_CAINFO"] = env["GIT_PROXY_SSL_CAINFO"] = self._file("ca", asked.ca)
        for number, (name, value) in enumerate(settings.items()):
            env |= {f"GIT_CONFIG_KEY_{number}": name, f"GIT_CONFIG_VALUE_{number}": value}
        return env

    def _ssh(self) -> str:
        """How SSH is called: by the key alone, and only to a server that is known."""
        asked = self._asked
        hosts = self._file("hosts", asked.known_hosts) if asked.known_hosts else os.devnull
        options = ["-F", os.devnull, "-o", "BatchMode=yes", "-o", f"UserKnownHostsFile={hosts}"]
        options += ["-o", "StrictHostKeyChecking=yes", "-o", "ConnectTimeout=20"]
        if asked.key:
            options += ["-o", "IdentitiesOnly=yes", "-i", self._file("key", asked.key)]
        return " ".join(["ssh", *options])

    def _file(self, name: str, text: str) -> str:
        path = self._own / name
        path.touch(mode=0o600)
        path.write_text(text.strip() + "\n", encoding="utf-8")
        return str(path)

    def _run(
        self,
        *arguments: str,
        given: bytes = b"",
        fine: Container[int] = (0,),
        more: Mapping[str, str] | None = None,
    ) -> bytes:
        """What Git writes, with `more` in its environment.

        Raises:
            InvalidDocument: it failed, which no `fine` exit code says.
        """
        try:
            ended = subprocess.run(  # arguments are ours, or follow a `--`
                ["git", *arguments],  # noqa: S607  # whichever the operator has installed
                input=given,
                capture_output=True,
                env=self._env | dict(more or {}),
                timeout=PATIENCE_S,
                check=False,
            )
        except FileNotFoundError:
            raise _fault("git is not installed on this node", "install git") from None
        except subprocess.TimeoutExpired:
            raise _fault(f"did not answer within {PATIENCE_S} s") from None
        if ended.returncode not in fine:
            raise _fault(_reason(ended.stderr))
        return ended.stdout

    def head(self) -> str:
        """The commit of the branch at the server."""
        asked = self._asked
        # Without --exit-code, which says nothing of a branch that is not there.
        found = self._run("ls-remote", "--", asked.url, asked.ref).split(maxsplit=1)
        if not found:
            raise _fault(f"has no {asked.ref.removeprefix('refs/heads/')}", "say another branch")
        return found[0].decode()

    def fetch(self, *refs: str, depth: int = 1) -> list[str]:
        """Get what refs have, or the branch alone; the names that they have here."""
        how = ("--quiet", f"--depth={depth}", "--no-tags", "--no-write-fetch-head", "--force")
        names = {ref: _own(ref) for ref in refs or (self._asked.ref,)}
        pairs = (f"{ref}:{name}" for ref, name in names.items())
        self._run("fetch", *how, "--", self._asked.url, *pairs)
        return list(names.values())

    def merged(self) -> str:
        """What the other branch has once this one is merged into it.

        Raises:
            InvalidDocument: they conflict, or have too little in common.
        """
        onto = self._asked.onto.removeprefix("refs/heads/")
        for depth in DEPTHS:
            theirs, ours = self.fetch(self._asked.onto, self._asked.ref, depth=depth)
            if self._run("merge-base", theirs, ours, fine=(0, 1)):
                break
        else:
            raise _fault(f"has no commit in common with {onto}", f"merge {onto} into it")
        how = ("--write-tree", "--name-only", "--no-messages", "-z")
        tree, *files = self._run("merge-tree", *how, theirs, ours, fine=(0, 1)).split(b"\0")
        if conflicts := [os.fsdecode(file) for file in files if file]:
            more = f" and {len(conflicts) - 1} more" if len(conflicts) > 1 else ""
            reason = f"conflicts with {onto} in {conflicts[0]}{more}"
            raise _fault(reason, f"merge {onto} into it")
        return tree.decode()

    def merge(self, message: str) -> str:
        """Merge this branch into the other one there; its latest commit then.

        Raises:
            InvalidDocument: they conflict, or the server refuses it.
        """
        tree, asked = self.merged(), self._asked
        theirs, ours = (
            self._run("rev-parse", _own(ref)).decode().strip() for ref in (asked.onto, asked.ref)
        )
        if self._run("merge-base", theirs, ours).decode().strip() == ours:
            return theirs
        commit = self.commit_tree(tree, message, theirs, ours)
        self.push(commit, asked.onto)
        return commit

    def commit(self, files: Mapping[str, str | None], message: str, *parents: str) -> str:
        """A commit behind others, the first with these files otherwise; those of None are gone."""
        index = {"GIT_INDEX_FILE": str(self._own / "index")}
        self._run("read-tree", parents[0], more=index)
        lines = []
        for path, text in files.items():
            mode, blob = "0", "0" * 40
            if text is not None:
                mode = "100644"
                blob = self._run("hash-object", "-w", "--stdin", given=text.encode()).decode()
            lines.append(f"{mode} {blob.strip()}\t{path}\0")
        self._run("update-index", "-z", "--index-info", given="".join(lines).encode(), more=index)
        tree = self._run("write-tree", more=index).decode().strip()
        return self.commit_tree(tree, message, *parents)

    def commit_tree(self, tree: str, message: str, *parents: str) -> str:
        """A commit that has a tree, behind others."""
        behind = (word for one in parents for word in ("-p", one))
        said = self._run("commit-tree", tree, *behind, given=message.encode(), more=_AUTHOR)
        return said.decode().strip()

    def push(self, commit: str, ref: str, *, force: bool = False) -> None:
        """Have a branch end with a commit: with one that follows it, unless it is forced.

        Raises:
            InvalidDocument: it is refused.
        """
        how = ["--force"] if force else []
        self._run("push", "--quiet", *how, "--", self._asked.url, f"{commit}:{ref}")

    def check_signature(self, commit: str) -> None:
        """Let pass what one of the signers has signed.

        Raises:
            InvalidDocument: none has.
        """
        try:
            self._run("verify-commit", commit)
        except InvalidDocument:  # Git says nothing of a commit without a signature
            raise _fault(f"commit {commit[:12]} is signed by none of the signers") from None

    def files(self, tree: str, path: str) -> Listing:
        """List the entries below a path that may hold documents.

        Raises:
            InvalidDocument: they are too many, or too large.
        """
        within = ["--", f"{path}/"] if path else []
        found, links, ignored, size = {}, [], {}, 0
        listed = self._run("ls-tree", "-r", "-z", "-l", "--full-tree", tree, *within)
        for line in filter(None, listed.split(b"\0")):
            parts = _LINE.fullmatch(line)
            assert parts is not None, line
            mode, name = parts[1], os.fsdecode(parts[5])
            if any(part.startswith(".") for part in name.split("/")):
                continue
            printable = parts[5].decode(errors="backslashreplace")
            if mode == _SUBMODULE:
                ignored[printable] = "submodules are not read"
            elif mode == _SYMLINK and name.endswith(ENDINGS):
                links.append(printable)
            elif mode == _SYMLINK:
                ignored[printable] = "symbolic links are not followed"
            elif name.endswith(ENDINGS):
                found[name] = parts[3].decode()
                size += int(parts[4])
            elif name.lower().endswith(ENDINGS):
                ignored[printable] = "its extension is not in lower case"
        if path and not (found or links):
            raise _fault(f"has no documents below {path}", "say another path")
        if len(found) > FILES_MAX or size > BYTES_MAX:
            what = f"{len(found):,} files with {size >> 20} MiB"
            most = f"{FILES_MAX:,} files with {BYTES_MAX >> 20} MiB"
            raise _fault(f"has {what}: at most {most}", "say a path within it")
        return Listing(found, links, ignored)

    def contents(self, files: Mapping[str, str]) -> Iterator[tuple[str, bytes]]:
        """What stands in files, by their paths."""
        wanted = "\n".join(files.values()).encode() + b"\n"
        data = self._run("cat-file", "--batch", given=wanted) if files else b""
        at = 0
        for path in files:
            end = data.index(b"\n", at)
            size = int(data[at:end].split()[2])
            yield path, data[end + 1 : end + 1 + size]
            at = end + size + 2


def _own(ref: str) -> str:
    """The name by which a ref of the server is kept here."""
    return f"refs/chronos/{sha256(ref.encode()).hexdigest()[:16]}"


def _fault(reason: str, hint: str = "") -> InvalidDocument:
    return InvalidDocument([Problem("repository", reason, hint)])


def _reason(said: bytes) -> str:
    """Why Git failed, in its own words or in those of SSH, which stand before them."""
    lines = [line.strip() for line in said.decode(errors="replace").splitlines() if line.strip()]
    telling = [
        at for at, line in enumerate(lines) if line.startswith(("fatal:", "error:", "remote:"))
    ]
    at = telling[0] if telling else 0
    if at and "Could not read from remote repository" in lines[at]:
        at -= 1
    text = lines[at] if lines else "without a word"
    return re.sub(r"^(fatal|error|remote): ", "", text)[:300]
