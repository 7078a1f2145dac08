"""Tells pull requests what they would change here, while this node leads."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

import structlog

from app.gitops.comment import markdown, summary
from app.gitops.faults import words
from app.gitops.fetcher import Fetcher
from app.gitops.forges import FAILURE, FORGES, PENDING, SUCCESS, Forge, Pull, project_of
from app.gitops.offers import Offers
from app.gitops.planning import Planner
from app.notify.sending import page_at
from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.dispatch.egress import Egress
from engine.model.kinds.repository import RepositorySpec
from engine.model.resource import REPOSITORY, Resource
from engine.state.view import View

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
LINK_MAX: Final = 255
"""GitLab takes no longer address in a status."""
State = tuple[int, str]
"""What a plan depends on beside its pull request: the repository's edition, and what was synced."""


class PullPlans:
    """See the module.

    Args:
        view: the present.
        clock: the cluster's time.
        planner: makes the plans.
        forges: opens where pull requests are.
        offers: make pull requests of what others changed here.
        console: the URL of the console, for links; empty where nobody said it.
    """

    def __init__(
        self,
        view: View,
        clock: Clock,
        planner: Planner,
        forges: Forges,
        offers: Offers,
        console: str,
    ):
        self._view = view
        self._clock = clock
        self._planner = planner
        self._forges = forges
        self._offers = offers
        self._console = console
        self._looked: dict[str, tuple[Instant, State]] = {}
        self._told: dict[tuple[str, int], tuple[str, State]] = {}
        """By repository and number: the commit, and of which state its plan is."""
        self._faults: dict[str, str] = {}

    async def run(self) -> None:
        """Look again and again, until cancelled; the next leader tells all of them once more."""
        try:
            while True:
                for one in self._view.resources(REPOSITORY):
                    try:
                        if self._is_due(one) or await self._offers.is_due(one):
                            await self.look(one)
                    except Exception as error:
                        report_item_failure("repository", one.name, error)
                await asyncio.sleep(LOOK_S)
        finally:
            self._looked.clear()
            self._told.clear()
            self._faults.clear()
            self._offers.forget()

    def alarms(self) -> Iterator[str]:
        """What somebody should look at."""
        for name, fault in sorted(self._faults.copy().items()):
            if self._view.resource(f"{REPOSITORY}//{name}"):
                yield f"pull requests of the repository {name} get no plan: {fault}"

    def _is_due(self, one: Resource) -> bool:
        if not (self._view.is_active(one) and one.body.get("forge")):
            self._faults.pop(one.name, None)
            return False
        looked_us, state = self._looked.get(one.name, (0, None))
        return (
            state != self._state(one)
            or self._view.synced(one.name).asked_us > looked_us
            or self._clock.now_us() - looked_us >= parse_duration(one.body.get("interval", "1m"))
        )

    def _state(self, one: Resource) -> State:
        return one.version, self._view.synced(one.name).commit

    async def look(self, one: Resource) -> None:
        """Tell the open pull requests that are new, or whose plan is another by now."""
        state = self._state(one)
        self._looked[one.name] = self._clock.now_us(), state
        spec = RepositorySpec.model_construct(None, **one.body)
        faults = []
        try:
            async with await self._forges.open(spec) as forge:
                await self._offers.look(one, spec, forge)
                pulls = await forge.pulls(spec.branch)
                are_open = {pull.number for pull in pulls}
                for key in [*self._told]:
                    if key[0] == one.name and key[1] not in are_open:
                        del self._told[key]
                for pull in pulls:
                    known = self._told.get((one.name, pull.number))
                    if known == (pull.head, state) or not pull.head:
                        continue
                    try:
                        await self._tell(one, forge, pull)
                    except Exception as error:  # the other pull requests still get their plans
                        if not isinstance(error, ChronosError | OSError):
                            report_item_failure("pull request", f"{one.name}#{pull.number}", error)
                        faults.append(f"{pull.number}: {words(error)}")
                    else:
                        self._told[one.name, pull.number] = pull.head, state
        except (ChronosError, OSError) as error:
            faults.append(words(error))
        if faults:
            log.warning("pull requests not told", repository=one.name, errors=faults)
            self._faults[one.name] = faults[0]
        else:
            self._faults.pop(one.name, None)

    async def _tell(self, one: Resource, forge: Forge, pull: Pull) -> None:
        context = f"chronos/{one.name}"
        link = page_at(self._console, "repositories", repository=one.name)
        link = link if len(link) <= LINK_MAX else ""
        own = await forge.say(pull, PENDING, context, "The plan is being made", link)
        plan = await self._planner.plan(one, pull.ref)
        text = markdown(one.name, plan, link)
        await forge.comment(pull, f"<!-- chronos:{one.name} -->", text, own)
        state = FAILURE if plan.faults else SUCCESS
        await forge.say(pull, state, context, summary(plan), link)


class Forges:
    """Opens where the pull requests of repositories are.

    Args:
        egress: opens the connections that repositories name.
        fetcher: knows by which address Git reads them.
    """

    def __init__(self, egress: Egress, fetcher: Fetcher):
        self._egress = egress
        self._fetcher = fetcher

    async def open(self, spec: RepositorySpec) -> Forge:
        """That of a repository.

        Raises:
            ChronosError: its connection cannot be opened, or is none to an API.
        """
        name = spec.forge_connection or spec.connection
        server, route = await self._egress.open(name, check=False)
        if server.scheme not in ("http", "https"):
            raise ChronosError(f"the connection {name} is not https://; write forge_connection")
        if not spec.forge_connection:
            server = server._replace(url=server.origin)
        url = (await self._fetcher.checkout(spec)).url
        try:
            return FORGES[spec.forge](server, project_of(url, server.url), route)
        except ValueError as error:  # of its certificates, or of signs that no header takes
            raise ChronosError(f"the connection {name} cannot be used: {error}") from None
