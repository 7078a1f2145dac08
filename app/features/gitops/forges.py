"""Clients for the pull requests of GitHub and Gitea, and the merge requests of GitLab.

See https://docs.github.com/rest, https://docs.gitlab.com/api/rest, and /api/swagger on a Gitea
server.
"""

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urlsplit

import httpx
import msgspec

from app.features.gitops.rate_limit import RateLimit
from engine.core.clock import SECOND_US, SystemClock
from engine.core.errors import ChronosError
from engine.dispatch.egress import Route
from engine.dispatch.http.http_client import http_client
from engine.model.connection import Connection

TIMEOUT_S: Final = 60.0
PAGES_MAX: Final = 20
PAGE_SIZE: Final = 100
REDIRECTS_MAX: Final = 5
PERMANENT_REDIRECTS: Final = (301, 308)
REDIRECTS: Final = (*PERMANENT_REDIRECTS, 302, 307)
TEMPORARY_CLIENT_ERRORS: Final = (408, 409)
"""Statuses that may not recur. GitLab returns 409 while a commit's status is being updated."""
PENDING, SUCCESS, FAILURE = "pending", "success", "failure"
_SCP: Final = re.compile(r"[\w.-]+@[\w.-]+:(?!//)")
_FOUR_BYTE_CHARACTER: Final = re.compile("[\U00010000-\U0010ffff]")


class Pull(NamedTuple):
    """A pull request from `branch`, whose latest commit `head` can be fetched as `ref`.

    `url` is its web page. GitLab also needs the `project` that contains the branch, and whether
    that project is a fork.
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
    """Raised when a Git hosting server rejects a request or returns an invalid response."""


class ForgeRejection(ForgeError):
    """The server rejected a request, and would reject it again if it were repeated."""


class ForgeBlocked(ForgeError):
    """The server accepts no requests for now, because of a rate limit or an invalid token."""


class User(msgspec.Struct):
    """The author of a comment or commit status on a Git hosting server."""

    id: int


class _Project(msgspec.Struct):
    id: int


class _Branch(msgspec.Struct):
    """One side of a pull request. `repo` is None if it was a fork that has been deleted."""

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
    """A pull request comment. Its writer is in `user`, or on GitLab in `author`."""

    id: int
    body: str | None = None
    user: User | None = None
    author: User | None = None


class _MergeRequest(msgspec.Struct):
    iid: int
    source_branch: str
    target_project_id: int
    web_url: str
    source_project_id: int | None = None
    """None if the source was a fork that has been deleted."""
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
            self.source_project_id or 0,
            self.source_project_id != self.target_project_id,
        )


class Forge:
    """Pull request client for GitHub, and the base class of those for other servers.

    Args:
        server: the connection to the server, with a token as its password.
        project: the repository's path on the server.
        route: the connection's network route.
        rate_limit: the connection's rate limit, which outlives this client.
    """

    NAME = "GitHub"
    ROOT = "/api/v3"
    HEADERS: Mapping[str, str] = {
        "Accept": "application/vnd.github+json",
        "X-GitHub-Api-Version": "2022-11-28",
    }
    WRITE_INTERVAL_US = SECOND_US
    """The pause that the server asks for between requests that change something."""

    def __init__(
        self, server: Connection, project: str, route: Route, rate_limit: RateLimit | None = None
    ):
        self._project = project
        self._repository = self._repository_path(project)
        self._rate_limit = rate_limit or RateLimit(SystemClock())
        self._client = http_client(
            route,
            server,
            base_url=self.api_of(server.url.rstrip("/")),
            headers={
                "Authorization": f"Bearer {server.password}",
                "User-Agent": "chronos",
                **self.HEADERS,
            },
            timeout=TIMEOUT_S,
        )

    @classmethod
    def api_of(cls, url: str) -> str:
        """Return the base URL of a Git hosting server's API.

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

    async def __aexit__(self, *exc_info: Any) -> None:
        await self._client.__aexit__(*exc_info)

    @staticmethod
    def _repository_path(project: str) -> str:
        return f"/repos/{quote(project)}"

    async def pulls(self, branch: str, source: str = "") -> list[Pull]:
        """List the open pull requests into a branch or, with `source`, all from that branch.

        They are listed newest first.

        Raises:
            ForgeError: the server does not return the list.
        """
        path = f"{self._repository}/pulls"
        pulls = [
            item.read()
            async for item in self._pages(path, _Pull, **self._list_params(branch, source))
            if item.base.ref == branch
        ]
        return _from_source_branch(source, pulls)

    def _list_params(self, branch: str, source: str) -> dict[str, Any]:
        owner = self._project.partition("/")[0]
        filters = {"state": "all", "head": f"{owner}:{source}"} if source else {"state": "open"}
        return {"base": branch, "per_page": PAGE_SIZE} | filters

    async def propose(self, branch: str, onto: str, title: str, text: str) -> Pull:
        """Open a pull request from one branch into another.

        Raises:
            ForgeError: the server rejects it, for example because the branches are identical.
        """
        body = {"head": branch, "base": onto, "title": title, "body": text}
        return (await self._request("POST", f"{self._repository}/pulls", _Pull, body)).read()

    async def update_description(self, pull: Pull, text: str) -> None:
        """Replace the description of a pull request.

        Raises:
            ForgeError: the server rejects the change.
        """
        await self._edit(pull, {"body": text})

    async def close(self, pull: Pull) -> None:
        """Close a pull request without merging it.

        Raises:
            ForgeError: the server rejects the change.
        """
        await self._edit(pull, {"state": "closed"})

    async def _edit(self, pull: Pull, changes: Mapping[str, str]) -> None:
        await self._request("PATCH", f"{self._repository}/pulls/{pull.number}", _Pull, changes)

    async def set_status(
        self, pull: Pull, state: str, context: str, text: str, link: str
    ) -> User | None:
        """Set a status on a pull request's latest commit, and return Chronos's user there.

        Raises:
            ForgeError: the server rejects the status.
        """
        # GitHub rejects a description with characters such as emoji.
        description = _FOUR_BYTE_CHARACTER.sub("\N{REPLACEMENT CHARACTER}", text)
        body = {"state": state, "context": context, "description": description}
        body |= {"target_url": link} if link else {}
        path = f"{self._repository}/statuses/{pull.head}"
        return (await self._request("POST", path, _Status, body)).creator

    async def comment(self, pull: Pull, mark: str, text: str, own_user: User | None) -> None:
        """Create or update Chronos's single pull request comment that starts with a marker.

        Args:
            pull: the pull request.
            mark: the invisible marker at the start of the comment.
            text: the rest of the comment.
            own_user: Chronos's user on the server, since others could copy the marker.

        Raises:
            ForgeError: the server rejects the comment.
        """
        thread, full_text = self._thread(pull), f"{mark}\n{text}"
        async for existing in self._pages(thread, _Comment, **self._oldest_first()):
            body = (existing.body or "").replace("\r\n", "\n")
            if body.startswith(f"{mark}\n") and (existing.user or existing.author) == own_user:
                if body != full_text:
                    await self._rewrite(pull, existing.id, full_text)
                return
        await self._request("POST", thread, _Comment, {"body": full_text})

    def _thread(self, pull: Pull) -> str:
        return f"{self._repository}/issues/{pull.number}/comments"

    def _oldest_first(self) -> dict[str, Any]:
        return {"per_page": PAGE_SIZE}

    async def _rewrite(self, pull: Pull, comment: int, text: str) -> None:
        path = f"{self._repository}/issues/comments/{comment}"
        await self._request("PATCH", path, _Comment, {"body": text})

    async def _pages[T](self, path: str, kind: type[T], **asked: Any) -> AsyncIterator[T]:
        """Yield the items of a paginated list, for as long as the server has a next page."""
        for page in range(1, PAGES_MAX + 1):
            response = await self._send("GET", path, params=asked | {"page": page})
            for item in self._read(response, list[kind]):  # type: ignore[valid-type]
                yield item
            if "next" not in response.links:
                return

    async def _request[T](self, method: str, path: str, kind: type[T], document: Any = None) -> T:
        return self._read(await self._send(method, path, json=document), kind)

    def _read[T](self, response: httpx.Response, kind: type[T]) -> T:
        try:
            return msgspec.json.decode(response.content, type=kind)
        except msgspec.DecodeError as error:
            url = response.request.url.copy_with(query=None)
            raise ForgeError(
                f"the response from {url} is not a valid {self.NAME} API response: {error}"
            ) from None

    async def _send(
        self, method: str, path: str, *, params: Any = None, json: Any = None
    ) -> httpx.Response:
        """Send a request, repeating it with the same method and body after each redirect."""
        url: httpx.URL | str = path
        for _ in range(REDIRECTS_MAX + 1):
            response = await self._send_once(method, url, params, json)
            if response.is_success:
                return response
            if response.status_code not in REDIRECTS or response.next_request is None:
                raise self._error(response, f"{method} {path}")
            url, params = response.next_request.url, None
            self._check_redirect(response.request.url, url)
            if response.status_code in PERMANENT_REDIRECTS:
                self._remember_move(response.request.url, url)
        raise ForgeRejection(f"{self.NAME} redirected {method} {path} too many times")

    async def _send_once(
        self, method: str, url: httpx.URL | str, params: Any, json: Any
    ) -> httpx.Response:
        if method != "GET":
            await self._rate_limit.pace_write(self.WRITE_INTERVAL_US)
        if self._rate_limit.remaining_wait_us:
            raise ForgeBlocked(f"{self.NAME} has limited the request rate; {self._describe_wait()}")
        try:
            response = await self._client.request(method, url, params=params, json=json)
        except (httpx.HTTPError, httpx.InvalidURL) as error:
            reason = str(error) or type(error).__name__
            raise ForgeError(f"{self.NAME} did not respond: {reason}") from None
        self._rate_limit.record(response)
        return response

    def _describe_wait(self) -> str:
        return f"requests resume in {-(-self._rate_limit.remaining_wait_us // SECOND_US)} s"

    def _error(self, response: httpx.Response, request: str) -> ForgeError:
        status, reason = response.status_code, " ".join(response.text.split())[:200]
        message = f"{self.NAME} answered {request} with {status}: {reason}"
        if self._rate_limit.remaining_wait_us:
            return ForgeBlocked(f"{message}; {self._describe_wait()}")
        if status == httpx.codes.UNAUTHORIZED:
            return ForgeBlocked(message)
        if response.is_client_error and status not in TEMPORARY_CLIENT_ERRORS:
            return ForgeRejection(message)
        return ForgeError(message)

    def _check_redirect(self, source: httpx.URL, target: httpx.URL) -> None:
        """Refuse a redirect that would send the token to another server, or without TLS."""
        is_same_address = (source.host, source.port) == (target.host, target.port)
        if not is_same_address or target.scheme not in (source.scheme, "https"):
            raise ForgeRejection(
                f"{self.NAME} redirected to {target.scheme}://{target.netloc.decode()}, where the "
                "token is not sent; if the server has moved, change the connection's URL"
            )

    def _remember_move(self, source: httpx.URL, target: httpx.URL) -> None:
        """Use a moved repository's new path from now on, since GitLab redirects only reads."""
        root = _raw_path(self._client.base_url).rstrip("/")
        old_path, new_path = _raw_path(source), _raw_path(target)
        suffix = old_path.removeprefix(root + self._repository)
        if suffix != old_path and new_path.startswith(f"{root}/") and new_path.endswith(suffix):
            self._repository = new_path.removeprefix(root).removesuffix(suffix)


class Gitea(Forge):
    """Pull request client for Gitea and the compatible Forgejo."""

    NAME = "Gitea"
    ROOT = "/api/v1"
    WRITE_INTERVAL_US = 0
    HEADERS: Mapping[str, str] = {}

    def _list_params(self, branch: str, source: str) -> dict[str, Any]:
        return {"base_branch": branch, "limit": PAGE_SIZE, "state": "all" if source else "open"}

    def _oldest_first(self) -> dict[str, Any]:
        return {}


class GitLab(Forge):
    """Merge request client for GitLab, where comments are called notes."""

    NAME = "GitLab"
    ROOT = "/api/v4"
    WRITE_INTERVAL_US = 0
    HEADERS: Mapping[str, str] = {}

    @staticmethod
    def _repository_path(project: str) -> str:
        return f"/projects/{quote(project, safe='')}"

    async def pulls(self, branch: str, source: str = "") -> list[Pull]:
        """List the open merge requests into a branch or, with `source`, all from that branch."""
        path = f"{self._repository}/merge_requests"
        state = {"state": "all", "source_branch": source} if source else {"state": "opened"}
        params = {"target_branch": branch, "per_page": PAGE_SIZE} | state
        pulls = [item.read() async for item in self._pages(path, _MergeRequest, **params)]
        return _from_source_branch(source, pulls)

    async def propose(self, branch: str, onto: str, title: str, text: str) -> Pull:
        """Open a merge request from one branch into another."""
        body = {"source_branch": branch, "target_branch": onto, "title": title, "description": text}
        path = f"{self._repository}/merge_requests"
        return (await self._request("POST", path, _MergeRequest, body)).read()

    async def _edit(self, pull: Pull, changes: Mapping[str, str]) -> None:
        path = f"{self._repository}/merge_requests/{pull.number}"
        body = {"state_event": "close"} if "state" in changes else {"description": changes["body"]}
        await self._request("PUT", path, _MergeRequest, body)

    async def set_status(
        self, pull: Pull, state: str, context: str, text: str, link: str
    ) -> User | None:
        """Set a commit status in the merge request's source project, and return Chronos's user.

        If that project is a fork, Chronos may lack permission, which is not treated as an error.
        """
        body = {"state": "failed" if state == FAILURE else state, "name": context}
        body |= {"ref": pull.branch, "description": text} | ({"target_url": link} if link else {})
        try:
            await self._request(
                "POST", f"/projects/{pull.project}/statuses/{pull.head}", _Status, body
            )
        except ForgeRejection as error:
            # GitLab rejects a status that is already set.
            if not pull.is_fork and "Cannot transition status" not in str(error):
                raise
        return await self._request("GET", "/user", User)

    def _thread(self, pull: Pull) -> str:
        return f"{self._repository}/merge_requests/{pull.number}/notes"

    def _oldest_first(self) -> dict[str, Any]:
        return {"sort": "asc", "per_page": PAGE_SIZE}

    async def _rewrite(self, pull: Pull, comment: int, text: str) -> None:
        await self._request("PUT", f"{self._thread(pull)}/{comment}", _Comment, {"body": text})


def _raw_path(url: httpx.URL) -> str:
    """Return a URL's path without decoding it, because GitLab's paths contain `%2F`."""
    return url.raw_path.decode().partition("?")[0]


def _from_source_branch(source: str, pulls: list[Pull]) -> list[Pull]:
    """Filter pull requests by source branch, if given, excluding forks' branches of that name."""
    return [pull for pull in pulls if not source or (pull.branch == source and not pull.is_fork)]


FORGES: Final[Mapping[str, type[Forge]]] = {"github": Forge, "gitlab": GitLab, "gitea": Gitea}
"""The pull request client class for each value of a repository's `forge` field."""


def project_of(url: str, root: str) -> str:
    """Return a repository's path on its hosting server, given its Git URL.

    >>> project_of("https://host/git/ops/jobs.git", "https://host/git")
    'ops/jobs'
    >>> project_of("git@github.com:ops/jobs.git", "https://github.com")
    'ops/jobs'
    """
    path = f"/{_SCP.sub('', url)}" if _SCP.match(url) else urlsplit(url).path
    return path.removeprefix(urlsplit(root).path.rstrip("/")).strip("/").removesuffix(".git")
