"""Leader task that comments on pull requests with the changes they would make to the cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final, NamedTuple

import structlog

from app.features.gitops.comment import markdown, summary
from app.features.gitops.drift_proposals import DriftProposer
from app.features.gitops.errors import describe_sync_error
from app.features.gitops.fetcher import Fetcher
from app.features.gitops.forges import (
    FAILURE,
    FORGES,
    PENDING,
    SUCCESS,
    Forge,
    ForgeBlocked,
    ForgeRejection,
    Pull,
    project_of,
)
from app.features.gitops.preview import Planner
from app.features.gitops.rate_limit import RateLimit
from app.features.notifications.sending import console_page_url
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import report_item_failure
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.dispatch.egress import Egress
from engine.model.kinds.repository import RepositorySpec
from engine.model.resource import REPOSITORY, Resource
from engine.state.view import View

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 1.0
LINK_MAX: Final = 255
"""Maximum length of the URL in a commit status, which is GitLab's limit."""
REJECTION_RETRY_US: Final = 15 * 60 * SECOND_US
"""How long a plan that the server rejected is not posted again, unless something changes."""
State = tuple[int, str]
"""What a plan depends on besides its pull request: repository version and synced commit."""


class _Rejection(NamedTuple):
    """Why the server rejected the plan for a pull request's commit and state, and when."""

    inputs: tuple[str, State]
    at_us: Instant
    reason: str


class PullPlans:
    """Posts a sync plan as a comment and a commit status on each open pull request.

    Args:
        view: the current state.
        clock: the cluster's clock.
        planner: creates the plans.
        forges: opens the pull request API of a repository's hosting server.
        offers: opens pull requests for changes that were made in the cluster.
        console: the console's URL, for links, or "" if it is not configured.
    """

    def __init__(
        self,
        view: View,
        clock: Clock,
        planner: Planner,
        forges: Forges,
        offers: DriftProposer,
        console: str,
    ):
        self._view = view
        self._clock = clock
        self._planner = planner
        self._forges = forges
        self._offers = offers
        self._console = console
        self._last_checked: dict[str, tuple[Instant, State]] = {}
        self._posted: dict[tuple[str, int], tuple[str, State]] = {}
        """The commit and state of the last posted plan, by repository and pull request number."""
        self._rejections: dict[tuple[str, int], _Rejection] = {}
        self._errors: dict[str, str] = {}

    async def run(self) -> None:
        """Poll the repositories until cancelled. The next leader posts all plans again."""
        try:
            while True:
                for repository in self._view.resources(REPOSITORY):
                    try:
                        if self._is_due(repository) or await self._offers.is_due(repository):
                            await self.update_pull_requests(repository)
                    except Exception as error:
                        report_item_failure("repository", repository.name, error)
                await asyncio.sleep(POLL_INTERVAL_S)
        finally:
            self._last_checked.clear()
            self._posted.clear()
            self._rejections.clear()
            self._errors.clear()
            self._offers.forget()

    def alarms(self) -> Iterator[Alarm]:
        """Yield an alarm for each repository whose pull requests cannot get a sync preview."""
        for name, error in sorted(self._errors.copy().items()):
            if self._view.resource(f"{REPOSITORY}//{name}"):
                yield Alarm(
                    AlarmCode.PULL_REQUEST_PLANS_FAILING,
                    f"plans cannot be added to pull requests of the repository {name}: {error}",
                    name,
                )

    def _is_due(self, repository: Resource) -> bool:
        if not (self._view.is_active(repository) and repository.body.get("forge")):
            self._errors.pop(repository.name, None)
            return False
        looked_us, state = self._last_checked.get(repository.name, (0, None))
        return (
            state != self._state(repository)
            or self._view.sync_state(repository.name).asked_us > looked_us
            or self._clock.now_us() - looked_us
            >= parse_duration(repository.body.get("interval", "1m"))
        )

    def _state(self, repository: Resource) -> State:
        return repository.version, self._view.sync_state(repository.name).commit

    async def update_pull_requests(self, repository: Resource) -> None:
        """Post a sync preview on each open pull request that is new or whose preview may differ."""
        state = self._state(repository)
        self._last_checked[repository.name] = self._clock.now_us(), state
        spec = RepositorySpec.model_construct(None, **repository.body)
        errors = []
        try:
            async with await self._forges.open(spec) as forge:
                await self._offers.propose_drift(repository, spec, forge)
                pulls = await forge.pulls(spec.branch)
                self._forget_closed(repository, pulls)
                for pull in pulls:
                    reason = await self._update_plan(repository, forge, pull, state)
                    if reason:
                        errors.append(f"{pull.number}: {reason}")
        except (ChronosError, OSError) as error:
            errors.append(describe_sync_error(error))
        if errors:
            log.warning(
                "posting plans on pull requests failed", repository=repository.name, errors=errors
            )
            self._errors[repository.name] = errors[0]
        else:
            self._errors.pop(repository.name, None)

    def _forget_closed(self, repository: Resource, open_pulls: list[Pull]) -> None:
        numbers = {pull.number for pull in open_pulls}
        for records in (self._posted, self._rejections):
            for name, number in [*records]:
                if name == repository.name and number not in numbers:
                    del records[name, number]

    async def _update_plan(
        self, repository: Resource, forge: Forge, pull: Pull, state: State
    ) -> str:
        """Post a pull request's plan unless it is up to date, and return why that failed, or "".

        Raises:
            ForgeBlocked: no other pull request can get its plan now either.
        """
        key, inputs = (repository.name, pull.number), (pull.head, state)
        if self._posted.get(key) == inputs or not pull.head:
            return ""
        rejection = self._rejections.get(key)
        if (
            rejection is not None
            and rejection.inputs == inputs
            and self._view.sync_state(repository.name).asked_us <= rejection.at_us
            and self._clock.now_us() - rejection.at_us < REJECTION_RETRY_US
        ):
            return rejection.reason
        try:
            await self._post_plan(repository, forge, pull)
        except ForgeBlocked:
            raise
        except Exception as error:  # the other pull requests still get their plans
            if isinstance(error, ForgeRejection):
                self._rejections[key] = _Rejection(inputs, self._clock.now_us(), str(error))
            elif not isinstance(error, ChronosError | OSError):
                report_item_failure("pull request", f"{repository.name}#{pull.number}", error)
            return describe_sync_error(error)
        self._posted[key] = inputs
        self._rejections.pop(key, None)
        return ""

    async def _post_plan(self, repository: Resource, forge: Forge, pull: Pull) -> None:
        context = f"chronos/{repository.name}"
        link = console_page_url(self._console, "repositories", repository=repository.name)
        link = link if len(link) <= LINK_MAX else ""
        own_user = await forge.set_status(pull, PENDING, context, "Computing the plan", link)
        plan = await self._planner.plan(repository, pull.ref)
        text = markdown(repository.name, plan, link)
        await forge.comment(pull, f"<!-- chronos:{repository.name} -->", text, own_user)
        state = FAILURE if plan.errors else SUCCESS
        await forge.set_status(pull, state, context, summary(plan), link)


class Forges:
    """Opens the pull request API of a repository's Git hosting server.

    Args:
        egress: opens the connections that repositories refer to.
        fetcher: provides the URL from which Git reads each repository.
        clock: measures the waits that rate limits require.
    """

    def __init__(self, egress: Egress, fetcher: Fetcher, clock: Clock):
        self._egress = egress
        self._fetcher = fetcher
        self._clock = clock
        self._rate_limits: dict[tuple[str, str], RateLimit] = {}
        """Rate limits by the name and URL of their connection."""

    async def open(self, spec: RepositorySpec) -> Forge:
        """Return the pull request client for a repository.

        Raises:
            ChronosError: the connection cannot be opened, or does not lead to an HTTP API.
        """
        name = spec.forge_connection or spec.connection
        server, route = await self._egress.open(name, check=False)
        if server.scheme not in ("http", "https"):
            raise ChronosError(
                f"the connection {name} is not an https:// URL; set forge_connection to one that is"
            )
        if not spec.forge_connection:
            server = server._replace(url=server.origin)
        url = (await self._fetcher.checkout(spec)).url
        rate_limit = self._rate_limits.setdefault((name, server.url), RateLimit(self._clock))
        try:
            return FORGES[spec.forge](server, project_of(url, server.url), route, rate_limit)
        except ValueError as error:  # invalid certificates, or characters not allowed in a header
            raise ChronosError(f"the connection {name} cannot be used: {error}") from None
