"""Runs Git commands on one repository.

The repository is fetched without a work tree, so none of its hooks or filters run on this node.
"""

from __future__ import annotations

import fcntl
import os
import re
import subprocess
import tempfile
from collections.abc import Collection, Container, Iterable, Iterator, Mapping
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple

from app.features.gitops.messages import Checkout
from app.formats.pipeline_source import MARKERS, PIPELINE_SUFFIX
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

TIMEOUT_S: Final = 120
DOCUMENT_SUFFIXES: Final = (".yaml", ".yml", ".json")
MERGE_BASE_DEPTHS: Final = (50, 2_000)
"""The fetch depths to try, in order, when looking for the common ancestor of two branches."""
_AUTHOR: Final = {
    f"GIT_{role}_{name}": text
    for role in ("AUTHOR", "COMMITTER")
    for name, text in (("NAME", "Chronos"), ("EMAIL", "chronos@localhost"))
}
_SYMLINK: Final = b"120000"
_SUBMODULE: Final = b"160000"
_LINE: Final = re.compile(rb"(\d{6}) (\w+) ([0-9a-f]{40,64}) +(\d+|-)\t(.*)", re.DOTALL)


class TreeEntry(NamedTuple):
    """A file, symbolic link or submodule in a Git tree."""

    path: str
    mode: bytes
    hash: str
    size: int

    @property
    def is_link(self) -> bool:
        return self.mode == _SYMLINK

    @property
    def is_submodule(self) -> bool:
        return self.mode == _SUBMODULE

    @property
    def is_executable(self) -> bool:
        return self.mode == b"100755"


class Listing(NamedTuple):
    """The entries of a Git tree that may contain documents, by path.

    Attributes:
        files: the Git hash of each file that is read.
        links: the symbolic links that are named like such a file.
        ignored: why other entries that could contain documents are not read.
        sizes: the size of each of `files`, in bytes.
    """

    files: dict[str, str]
    links: list[str]
    ignored: dict[str, str]
    sizes: dict[str, int]

    def check_limits(self, paths: Iterable[str], *, with_code: bool = False) -> None:
        """Raise `InvalidDocument` if some of the files are too many or too large to be parsed.

        `with_code` leaves room for the files of a job's code, which are not parsed.
        """
        sizes = [self.sizes[path] for path in paths]
        count_max = limits.REPOSITORY_FILES.maximum + with_code * limits.CODE_FILES.maximum
        size_max = limits.REPOSITORY_SIZE.maximum + with_code * limits.CODE_SIZE.maximum
        if len(sizes) > count_max or sum(sizes) > size_max:
            actual = f"{len(sizes):,} files with {sum(sizes) >> 20} MiB"
            most = f"{limits.REPOSITORY_FILES.amount} with {limits.REPOSITORY_SIZE.amount}"
            raise _repository_error(
                f"has {actual}, but the limit is {most}",
                "set path to a subdirectory of the repository",
            )


@contextmanager
def open_repository(folder: Path, checkout: Checkout) -> Iterator[Git]:
    """Lock a repository's local cache in a folder, and yield a `Git` object for it."""
    cache_dir = folder / sha256(checkout.url.encode()).hexdigest()[:16]
    cache_dir.mkdir(parents=True, exist_ok=True)
    key_dir = tempfile.TemporaryDirectory(prefix="chronos-git-")
    with (cache_dir / "in-use").open("w") as lock, key_dir:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield Git(cache_dir, checkout, Path(key_dir.name))


class Git:
    """Runs Git on one repository, ignoring this machine's Git configuration.

    Args:
        folder: where the fetched data is stored.
        checkout: the repository and its credentials.
        own: a temporary folder for key files, which is deleted afterwards.
    """

    def __init__(self, folder: Path, checkout: Checkout, own: Path):
        self._folder = folder
        self._checkout = checkout
        self._own = own
        self._env = self._environment()
        if not (folder / "HEAD").exists():
            folder.mkdir(parents=True, exist_ok=True)
            self._run("init", "--quiet", "--bare", str(folder))

    def _environment(self) -> dict[str, str]:
        checkout = self._checkout
        settings = {
            "core.hooksPath": os.devnull,
            "protocol.allow": "never",
            **dict.fromkeys(("protocol.https.allow", "protocol.http.allow"), "always"),
            "protocol.ssh.allow": "always",
            # Otherwise the token would be sent to wherever a redirect points.
            "http.followRedirects": "false",
            "gc.auto": "0",
        }
        if checkout.header:
            settings[f"http.{checkout.url}.extraHeader"] = checkout.header
        if checkout.proxy:
            settings["http.proxy"] = checkout.proxy
        if checkout.signers:
            settings["gpg.ssh.allowedSignersFile"] = self._file("signers", checkout.signers)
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
        if checkout.ca:
            env["GIT_SSL_CAINFO"] = env["GIT_PROXY_SSL_CAINFO"] = self._file("ca", checkout.ca)
        for number, (name, value) in enumerate(settings.items()):
            env |= {f"GIT_CONFIG_KEY_{number}": name, f"GIT_CONFIG_VALUE_{number}": value}
        return env

    def _ssh(self) -> str:
        """Return the SSH command, which uses only the given key and trusts only known hosts."""
        checkout = self._checkout
        hosts = self._file("hosts", checkout.known_hosts) if checkout.known_hosts else os.devnull
        options = ["-F", os.devnull, "-o", "BatchMode=yes", "-o", f"UserKnownHostsFile={hosts}"]
        options += ["-o", "StrictHostKeyChecking=yes", "-o", "ConnectTimeout=20"]
        if checkout.key:
            options += ["-o", "IdentitiesOnly=yes", "-i", self._file("key", checkout.key)]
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
        """Run Git with `more` added to its environment, and return its standard output.

        Raises:
            InvalidDocument: Git exited with a code that is not in `fine`.
        """
        try:
            ended = subprocess.run(  # the arguments are fixed, or follow `--`
                ["git", *arguments],  # noqa: S607  # use the operator's installed Git
                input=given,
                capture_output=True,
                env=self._env | dict(more or {}),
                timeout=TIMEOUT_S,
                check=False,
            )
        except FileNotFoundError:
            raise _repository_error("git is not installed on this node", "install git") from None
        except subprocess.TimeoutExpired:
            raise _repository_error(
                f"the Git command did not finish within {TIMEOUT_S} s"
            ) from None
        if ended.returncode not in fine:
            if b"The requested URL returned error: 30" in ended.stderr:
                raise _repository_error(
                    "has moved: the server responds with a redirect", "set url to its new address"
                )
            raise _repository_error(_failure_reason(ended.stderr))
        return ended.stdout

    def head(self) -> str:
        """Return the latest commit of the branch on the server."""
        checkout = self._checkout
        # Avoid --exit-code, which prints no message for a missing branch.
        fields = self._run("ls-remote", "--", checkout.url, checkout.ref).split(maxsplit=1)
        if not fields:
            raise _repository_error(
                f"has no branch {checkout.ref.removeprefix('refs/heads/')}",
                "specify another branch",
            )
        return fields[0].decode()

    def fetch(self, *refs: str, depth: int = 1) -> list[str]:
        """Fetch the given refs, or by default the branch, and return their local names."""
        flags = ("--quiet", f"--depth={depth}", "--no-tags", "--no-write-fetch-head", "--force")
        names = {ref: _local_ref(ref) for ref in refs or (self._checkout.ref,)}
        pairs = (f"{ref}:{name}" for ref, name in names.items())
        self._run("fetch", *flags, "--", self._checkout.url, *pairs)
        return list(names.values())

    def merge_tree(self) -> str:
        """Return the tree that would result from merging this branch into the `onto` branch.

        Raises:
            InvalidDocument: the branches conflict, or have no common commit within the fetch depth.
        """
        onto = self._checkout.onto.removeprefix("refs/heads/")
        for depth in MERGE_BASE_DEPTHS:
            theirs, ours = self.fetch(self._checkout.onto, self._checkout.ref, depth=depth)
            if self._run("merge-base", theirs, ours, fine=(0, 1)):
                break
        else:
            raise _repository_error(f"has no commit in common with {onto}", f"merge {onto} into it")
        flags = ("--write-tree", "--name-only", "--no-messages", "-z")
        tree, *files = self._run("merge-tree", *flags, theirs, ours, fine=(0, 1)).split(b"\0")
        if conflicts := [os.fsdecode(file) for file in files if file]:
            suffix = f" and {len(conflicts) - 1} more" if len(conflicts) > 1 else ""
            reason = f"conflicts with {onto} in {conflicts[0]}{suffix}"
            raise _repository_error(reason, f"merge {onto} into it")
        return tree.decode()

    def merge(self, message: str) -> str:
        """Merge this branch into the `onto` branch on the server, and return its new head.

        Raises:
            InvalidDocument: the branches conflict, or the server rejects the push.
        """
        tree, checkout = self.merge_tree(), self._checkout
        theirs, ours = (
            self._run("rev-parse", _local_ref(ref)).decode().strip()
            for ref in (checkout.onto, checkout.ref)
        )
        if self._run("merge-base", theirs, ours).decode().strip() == ours:
            return theirs
        commit = self.commit_tree(tree, message, theirs, ours)
        self.push(commit, checkout.onto)
        return commit

    def commit(self, files: Mapping[str, str | None], message: str, *parents: str) -> str:
        """Create a commit that changes the first parent's files. A value of None deletes a file."""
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
        """Create a commit with the given tree and parents, and return its hash."""
        parent_flags = (argument for parent in parents for argument in ("-p", parent))
        output = self._run("commit-tree", tree, *parent_flags, given=message.encode(), more=_AUTHOR)
        return output.decode().strip()

    def push(self, commit: str, ref: str, *, force: bool = False) -> None:
        """Push a commit to a branch. It must be a fast-forward, unless `force` is true.

        Raises:
            InvalidDocument: the server rejects the push.
        """
        flags = ["--force"] if force else []
        self._run("push", "--quiet", *flags, "--", self._checkout.url, f"{commit}:{ref}")

    def check_signature(self, commit: str) -> None:
        """Check that a commit is signed by one of the allowed signers.

        Raises:
            InvalidDocument: none of them has signed it.
        """
        try:
            self._run("verify-commit", commit)
        except InvalidDocument:  # Git prints no message for an unsigned commit
            raise _repository_error(
                f"commit {commit[:12]} is signed by none of the allowed signers"
            ) from None

    def entries(self, tree: str, *paths: str) -> Iterator[TreeEntry]:
        """Yield what a tree has at or below some paths, or by default all of it."""
        arguments = ("ls-tree", "-r", "-z", "-l", "--full-tree", tree, "--", *paths)
        listed = self._run(*arguments, more={"GIT_LITERAL_PATHSPECS": "1"})
        for line in filter(None, listed.split(b"\0")):
            parts = _LINE.fullmatch(line)
            assert parts is not None, line
            size = 0 if parts[4] == b"-" else int(parts[4])
            yield TreeEntry(os.fsdecode(parts[5]), parts[1], parts[3].decode(), size)

    def objects(self, tree: str, paths: Collection[str]) -> dict[str, str]:
        """Return `TYPE HASH` for each path that exists in a tree. No path may have a line break."""
        if not paths:
            return {}
        request = os.fsencode("".join(f"{tree}:{path}\n" for path in paths))
        output = self._run("cat-file", "--batch-check=%(objecttype) %(objectname)", given=request)
        lines = zip(paths, output.splitlines(), strict=True)
        return {path: line.decode() for path, line in lines if not line.endswith(b" missing")}

    def files(self, tree: str, path: str, *, with_code: bool = False) -> Listing:
        """List the entries below a path that may contain documents. See `Listing.check_limits`.

        Raises:
            InvalidDocument: there are none below the path, or they are too many or too large.
        """
        listing = Listing({}, [], {}, {})
        entries = [*self.entries(tree, *([f"{path}/"] if path else []))]
        has_python = any(entry.path.endswith(PIPELINE_SUFFIX) for entry in entries)
        pipelines = self._pipeline_files(tree) if has_python else set()
        for entry in entries:
            name = entry.path
            if any(part.startswith(".") for part in name.split("/")):
                continue
            printable = os.fsencode(name).decode(errors="backslashreplace")
            if entry.is_submodule:
                listing.ignored[printable] = "submodules are not read"
            elif entry.is_link and name.endswith(DOCUMENT_SUFFIXES):
                listing.links.append(printable)
            elif entry.is_link:
                listing.ignored[printable] = "symbolic links are not followed"
            elif name.endswith(DOCUMENT_SUFFIXES) or name in pipelines:
                listing.files[name], listing.sizes[name] = entry.hash, entry.size
            elif name.lower().endswith(DOCUMENT_SUFFIXES):
                listing.ignored[printable] = "its extension is not in lower case"
        if path and not (listing.files or listing.links):
            raise _repository_error(f"has no documents below {path}", "specify another path")
        listing.check_limits(listing.files, with_code=with_code)
        return listing

    def _pipeline_files(self, tree: str) -> set[str]:
        """Return the Python files that may have a pipeline. The others are not read."""
        words = [option for marker in MARKERS for option in ("-e", marker)]
        arguments = ("grep", "-l", "-z", "-F", "--all-match", *words, tree)
        listed = self._run(*arguments, "--", f"*{PIPELINE_SUFFIX}", fine=(0, 1))
        return {os.fsdecode(line.partition(b":")[2]) for line in listed.split(b"\0")}

    def contents(self, files: Mapping[str, str]) -> Iterator[tuple[str, bytes]]:
        """Yield the path and content of each file, given the files' Git hashes by path."""
        request = "\n".join(files.values()).encode() + b"\n"
        data = self._run("cat-file", "--batch", given=request) if files else b""
        offset = 0
        for path in files:
            end = data.index(b"\n", offset)
            size = int(data[offset:end].split()[2])
            yield path, data[end + 1 : end + 1 + size]
            offset = end + size + 2


def _local_ref(ref: str) -> str:
    """Return the local name under which a ref from the server is stored."""
    return f"refs/chronos/{sha256(ref.encode()).hexdigest()[:16]}"


def _repository_error(reason: str, hint: str = "") -> InvalidDocument:
    return InvalidDocument([Problem("repository", reason, hint)])


def _failure_reason(stderr: bytes) -> str:
    """Extract the reason for a failure from Git's error output, or from SSH's before it."""
    lines = [line.strip() for line in stderr.decode(errors="replace").splitlines() if line.strip()]
    error_lines = [
        index
        for index, line in enumerate(lines)
        if line.startswith(("fatal:", "error:", "remote:"))
    ]
    index = error_lines[0] if error_lines else 0
    if index and "Could not read from remote repository" in lines[index]:
        index -= 1
    text = lines[index] if lines else "git failed without an error message"
    return re.sub(r"^(fatal|error|remote): ", "", text)[:300]
