"""Where people review changes: the pull requests of GitHub and Gitea, the merge requests of GitLab.

https://docs.github.com/rest, https://docs.gitlab.com/api/rest, and /api/swagger of a Gitea.
"""

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Mapping
from typing import Any, Final, NamedTuple, TypeVar
from urllib.parse import quote, urlsplit

import httpx
import msgspec

from engine.core.errors import ChronosError
from engine.dispatch.egress import Route
from engine.dispatch.http_client import http_client
from engine.model.connection import Connection

T = TypeVar("T")

PATIENCE_S: Final = 60.0
PAGES_MAX: Final = 20
AT_ONCE: Final = 100
PENDING, SUCCESS, FAILURE = "pending", "success", "failure"
_SCP: Final = re.compile(r"[\w.-]+@[\w.-]+:(?!//)")


class Pull(NamedTuple):
    """A pull request of a `branch`, whose latest commit is `head`, by the name `ref`.

    People see it at `url`. GitLab wants to know the `project` where its branch lies, and whether
    that is a fork.
    """

    number: int
    ref: str
    head: str
    branch: str
    url: str
    text: str = ""
    is_open: bool = True
    project: int = 0
    is_fork: bool = False


class ForgeError(ChronosError):
    """A server of pull requests said no, or nothing that can be understood."""


class User(msgspec.Struct):
    """Who wrote something."""

    id: int


class _Project(msgspec.Struct):
    id: int


class _Branch(msgspec.Struct):
    """`repo` is none once a fork is deleted."""

    sha: str
    ref: str
    repo: _Project | None = None


class _Pull(msgspec.Struct):
    number: int
    head: _Branch
    base: _Branch
    html_url: str
    state: str = "open"
    body: str | None = None

    def read(self) -> Pull:
        ref = f"refs/pull/{self.number}/head"
        is_open, branch = self.state == "open", self.head.ref
        text = self.body or ""
        is_fork = self.head.repo != self.base.repo
        return Pull(
            self.number, ref, self.head.sha, branch, self.html_url, text, is_open, is_fork=is_fork
        )


class _Status(msgspec.Struct):
    creator: User | None = None


class _Comment(msgspec.Struct):
    """`user` wrote it, who is called `author` in GitLab."""

    id: int
    body: str | None = None
    user: User | None = None
    author: User | None = None


class _MergeRequest(msgspec.Struct):
    iid: int
    source_branch: str
    source_project_id: int
    target_project_id: int
    web_url: str
    sha: str | None = None
    state: str = "opened"
    description: str | None = None

    def read(self) -> Pull:
        return Pull(
            self.iid,
            f"refs/merge-requests/{self.iid}/head",
            self.sha or "",
            self.source_branch,
            self.web_url,
            self.description or "",
            self.state == "opened",
            self.source_project_id,
            self.source_project_id != self.target_project_id,
        )


class Forge:
    """GitHub; the others differ from it in what they override.

    Args:
        server: where it is, with a token as its password.
        project: the path of the repository there.
        route: that of the connection.
    """

    NAME = "GitHub"
    ROOT = "/api/v3"
    HEADERS: Mapping[str, str] = {
        "Accept": "application/vnd.github+json",
        "X-GitHub-Api-Version": "2022-11-28",
    }

    def __init__(self, server: Connection, project: str, route: Route):
        self._project = project
        self._client = http_client(
            route,
            server,
            base_url=self.api_of(server.url.rstrip("/")),
            headers={
                "Authorization": f"Bearer {server.password}",
                "User-Agent": "chronos",
                **self.HEADERS,
            },
            timeout=PATIENCE_S,
        )

    @classmethod
    def api_of(cls, url: str) -> str:
        """Where the API of a server is.

        >>> Forge.api_of("https://github.com"), Forge.api_of("https://git.example.com")
        ('https://api.github.com', 'https://git.example.com/api/v3')
        """
        host = urlsplit(url).hostname or ""
        if host.startswith("api."):
            return url
        if host == "github.com" or host.endswith(".ghe.com"):
            return f"https://api.{host}"
        return url + cls.ROOT

    async def __aenter__(self) -> Forge:
        await self._client.__aenter__()
        return self

    async def __aexit__(self, *how: Any) -> None:
        await self._client.__aexit__(*how)

    @property
    def _repository(self) -> str:
        return f"/repos/{quote(self._project)}"

    async def pulls(self, branch: str, source: str = "") -> list[Pull]:
        """Those that are open against a branch; of a source, all that ever were, newest first.

        Raises:
            ForgeError: it does not say.
        """
        path = f"{self._repository}/pulls"
        found = [
            one.read()
            async for one in self._pages(path, _Pull, **self._against(branch, source))
            if one.base.ref == branch
        ]
        return _of(source, found)

    def _against(self, branch: str, source: str) -> dict[str, Any]:
        owner = self._project.partition("/")[0]
        asked = {"state": "all", "head": f"{owner}:{source}"} if source else {"state": "open"}
        return {"base": branch, "per_page": AT_ONCE} | asked

    async def propose(self, branch: str, onto: str, title: str, text: str) -> Pull:
        """Open a pull request of a branch against another.

        Raises:
            ForgeError: it is refused, as where they are equal.
        """
        said = {"head": branch, "base": onto, "title": title, "body": text}
        return (await self._ask("POST", f"{self._repository}/pulls", _Pull, said)).read()

    async def revise(self, pull: Pull, text: str) -> None:
        """Have a pull request say something else.

        Raises:
            ForgeError: it is refused.
        """
        await self._edit(pull, {"body": text})

    async def close(self, pull: Pull) -> None:
        """Close a pull request without a merge.

        Raises:
            ForgeError: it is refused.
        """
        await self._edit(pull, {"state": "closed"})

    async def _edit(self, pull: Pull, said: Mapping[str, str]) -> None:
        await self._ask("PATCH", f"{self._repository}/pulls/{pull.number}", _Pull, said)

    async def say(self, pull: Pull, state: str, context: str, text: str, link: str) -> User | None:
        """Put a status on the latest commit; who we are there.

        Raises:
            ForgeError: it is refused.
        """
        said = {"state": state, "context": context, "description": text}
        said |= {"target_url": link} if link else {}
        path = f"{self._repository}/statuses/{pull.head}"
        return (await self._ask("POST", path, _Status, said)).creator

    async def comment(self, pull: Pull, mark: str, text: str, own: User | None) -> None:
        """Write the one comment of ours that begins with a mark, anew where it is there.

        Args:
            pull: the pull request.
            mark: begins the comment; it is not shown.
            text: the rest of it.
            own: who we are there: others could write the mark, too.

        Raises:
            ForgeError: it is refused.
        """
        thread, whole = self._thread(pull), f"{mark}\n{text}"
        async for one in self._pages(thread, _Comment, **self._oldest_first()):
            body = (one.body or "").replace("\r\n", "\n")
            if body.startswith(f"{mark}\n") and (one.user or one.author) == own:
                if body != whole:
                    await self._rewrite(pull, one.id, whole)
                return
        await self._ask("POST", thread, _Comment, {"body": whole})

    def _thread(self, pull: Pull) -> str:
        return f"{self._repository}/issues/{pull.number}/comments"

    def _oldest_first(self) -> dict[str, Any]:
        return {"per_page": AT_ONCE}

    async def _rewrite(self, pull: Pull, comment: int, text: str) -> None:
        path = f"{self._repository}/issues/comments/{comment}"
        await self._ask("PATCH", path, _Comment, {"body": text})

    async def _pages(self, path: str, kind: type[T], **asked: Any) -> AsyncIterator[T]:
        """What a list has, as long as it says that more follows."""
        for page in range(1, PAGES_MAX + 1):
            answer = await self._send("GET", path, params=asked | {"page": page})
            for one in self._read(answer, list[kind]):  # type: ignore[valid-type]
                yield one
            if "next" not in answer.links:
                return

    async def _ask(self, method: str, path: str, kind: type[T], document: Any = None) -> T:
        return self._read(await self._send(method, path, json=document), kind)

    def _read(self, answer: httpx.Response, kind: type[T]) -> T:
        try:
            return msgspec.json.decode(answer.content, type=kind)
        except msgspec.DecodeError as error:
            where = answer.request.url.copy_with(query=None)
            raise ForgeError(f"{where} is not the API of {self.NAME}: {error}") from None

    async def _send(self, method: str, path: str, **how: Any) -> httpx.Response:
        try:
            answer = await self._client.request(method, path, **how)
        except (httpx.HTTPError, httpx.InvalidURL) as error:
            reason = str(error) or type(error).__name__
            raise ForgeError(f"{self.NAME} did not answer: {reason}") from None
        if not answer.is_success:
            reason = " ".join(answer.text.split())[:200]
            message = f"{self.NAME} answered {method} {path} with {answer.status_code}: {reason}"
            raise ForgeError(message)
        return answer


class Gitea(Forge):
    """Gitea, and Forgejo, which is like it."""

    NAME = "Gitea"
    ROOT = "/api/v1"
    HEADERS: Mapping[str, str] = {}

    def _against(self, branch: str, source: str) -> dict[str, Any]:
        return {"base_branch": branch, "limit": AT_ONCE, "state": "all" if source else "open"}

    def _oldest_first(self) -> dict[str, Any]:
        return {}


class GitLab(Forge):
    """GitLab, whose comments are notes."""

    NAME = "GitLab"
    ROOT = "/api/v4"
    HEADERS: Mapping[str, str] = {}

    @property
    def _repository(self) -> str:
        return f"/projects/{quote(self._project, safe='')}"

    async def pulls(self, branch: str, source: str = "") -> list[Pull]:
        """As there."""
        path = f"{self._repository}/merge_requests"
        state = {"state": "all", "source_branch": source} if source else {"state": "opened"}
        asked = {"target_branch": branch, "per_page": AT_ONCE} | state
        found = [one.read() async for one in self._pages(path, _MergeRequest, **asked)]
        return _of(source, found)

    async def propose(self, branch: str, onto: str, title: str, text: str) -> Pull:
        """As there."""
        said = {"source_branch": branch, "target_branch": onto, "title": title, "description": text}
        path = f"{self._repository}/merge_requests"
        return (await self._ask("POST", path, _MergeRequest, said)).read()

    async def _edit(self, pull: Pull, said: Mapping[str, str]) -> None:
        path = f"{self._repository}/merge_requests/{pull.number}"
        given = {"state_event": "close"} if "state" in said else {"description": said["body"]}
        await self._ask("PUT", path, _MergeRequest, given)

    async def say(self, pull: Pull, state: str, context: str, text: str, link: str) -> User | None:
        """As there; it belongs where the branch lies, and in a fork we may not be let."""
        said = {"state": "failed" if state == FAILURE else state, "name": context}
        said |= {"ref": pull.branch, "description": text} | ({"target_url": link} if link else {})
        try:
            await self._ask("POST", f"/projects/{pull.project}/statuses/{pull.head}", _Status, said)
        except ForgeError as error:
            # It refuses to say again what it says already.
            if not pull.is_fork and "Cannot transition status" not in str(error):
                raise
        return await self._ask("GET", "/user", User)

    def _thread(self, pull: Pull) -> str:
        return f"{self._repository}/merge_requests/{pull.number}/notes"

    def _oldest_first(self) -> dict[str, Any]:
        return {"sort": "asc", "per_page": AT_ONCE}

    async def _rewrite(self, pull: Pull, comment: int, text: str) -> None:
        await self._ask("PUT", f"{self._thread(pull)}/{comment}", _Comment, {"body": text})


def _of(source: str, pulls: list[Pull]) -> list[Pull]:
    """Those of a branch, if one is wanted: forks may have another of that name."""
    return [one for one in pulls if not source or (one.branch == source and not one.is_fork)]


FORGES: Final[Mapping[str, type[Forge]]] = {"github": Forge, "gitlab": GitLab, "gitea": Gitea}
"""By the names that a repository gives them."""


def project_of(url: str, root: str) -> str:
    """The path of a repository at its server, of the URL by which Git reads it.

    >>> project_of("https://host/git/ops/jobs.git", "https://host/git")
    'ops/jobs'
    >>> project_of("git@github.com:ops/jobs.git", "https://github.com")
    'ops/jobs'
    """
    path = f"/{_SCP.sub('', url)}" if _SCP.match(url) else urlsplit(url).path
    return path.removeprefix(urlsplit(root).path.rstrip("/")).strip("/").removesuffix(".git")
