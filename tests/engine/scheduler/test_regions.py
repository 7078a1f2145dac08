"""Tests for which fire times the region `eu` runs, and what it reports to the region `us`."""

from types import SimpleNamespace

import pytest
from msgspec import structs

from engine.core.errors import NotReady
from engine.federation.members import Member, Membership
from engine.federation.register import Ballot, Register
from engine.federation.reports import UNASSIGNED, Cursor, Progress, ReportPage
from engine.federation.turns import ASSIGNED_TO
from engine.scheduler import handoffs, regions
from engine.scheduler.handoffs import HandoffService
from engine.scheduler.regions import WAIT, RegionRouter
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.regions import NoteRegister
from engine.state.messages.replicas import NoteReplicas
from engine.state.replicas import Replica, ReplicationUpdate
from tests.engine.state.machine import HOUR, HTTP, MINUTE, NOW
from tests.kit.jobs import SECOND

BALLOT = Ballot(1, "eu")
IN_FRANCE = {"region_config": {"data_residency": ["FR"]}}


def members(*names, **fields):
    return tuple(Member(name=name, **{"hands_off": True} | fields) for name in names)


def agree(leader, current, *former, ballot=BALLOT):
    leader.lead(
        NoteRegister,
        register=Register(
            promised=ballot, accepted=ballot, value=Membership(members=current, former=former)
        ),
    )


def copy_from(leader, region, name="a", at=1):
    leader.lead(
        NoteReplicas, notes=ReplicationUpdate(things={f"job/default/{name}": Replica(at, region)})
    )


@pytest.fixture
def peer(leader):
    """The status of `eu` in the membership protocol. All jobs are shared and prefer `eu`."""
    leader.save("region//eu", country="DE")
    leader.save("region//us", connection="us")
    leader.save("placement//all", mode="failover", runs="preferred", regions=["eu", "us"])
    agree(leader, members("eu", "us"))
    return SimpleNamespace(
        name="eu", holds=True, is_discovering=False, last_reported=lambda _: None
    )


@pytest.fixture
def router(leader, peer):
    router = RegionRouter(leader.view, leader, lambda: None)
    router.peer = peer
    return router


def route(leader, router, name="a"):
    return router.runs_elsewhere(leader.view.job(f"job_{name}"), NOW, NOW)


def test_gaining_or_losing_the_lease_is_a_change(router, peer):
    assert [router.is_changed(), router.is_changed()] == [True, False]
    for peer.holds, peer.is_discovering in ((False, False), (True, False), (True, True)):
        assert router.is_changed()


def test_only_shared_jobs_wait_while_the_region_looks_for_its_peers(leader, router, peer):
    leader.add()
    agree(leader, members("eu"))
    assert route(leader, router) is None
    peer.is_discovering = True
    assert route(leader, router) == WAIT
    leader.delete("placement//all")
    assert route(leader, router) is None
    leader.hand_off()
    router.peer = None
    assert route(leader, router) == WAIT


def test_without_a_handoff_only_a_local_job_runs(leader, router):
    leader.add()
    assert route(leader, router) is None
    copy_from(leader, "us")
    assert route(leader, router) == WAIT


def test_a_job_never_runs_outside_its_countries(leader, router):
    leader.add(**IN_FRANCE)
    assert route(leader, router) == WAIT
    leader.hand_off()
    assert route(leader, router) == WAIT
    agree(leader, members("eu"))
    assert route(leader, router).reason.startswith("missed: ")


def test_a_copied_job_needs_the_lease_and_the_assignment(leader, router, peer):
    leader.add()
    leader.hand_off()
    peer.holds = False
    assert route(leader, router) is None
    copy_from(leader, "eu")
    assert route(leader, router) == WAIT
    peer.holds = True
    assert route(leader, router) is None
    leader.hand_off(region="us")
    assert route(leader, router) == WAIT


def test_a_job_waits_if_the_region_was_replaced_since_its_handoff(leader, router):
    leader.add()
    leader.hand_off()
    current, without_eu = members("eu", "us"), members("ap", "us", through_us=NOW)
    agree(leader, current, without_eu)
    assert route(leader, router) is None
    agree(leader, current, ballot=Ballot(2, "us"))
    assert route(leader, router) is None
    agree(leader, current, without_eu, ballot=Ballot(3, "us"))
    assert route(leader, router) == WAIT


def test_a_job_that_is_no_longer_shared_runs_once_it_is_handed_back(leader, router):
    leader.add()
    leader.hand_off(is_active=False)
    leader.delete("placement//all")
    assert route(leader, router) == WAIT
    leader.hand_off()
    assert route(leader, router) is None


def test_among_older_regions_a_withheld_job_needs_no_lease(leader, router, peer):
    agree(leader, members("eu", "us", hands_off=False))
    leader.add("a")
    leader.add("b", **IN_FRANCE)
    peer.holds = False
    assert route(leader, router) == WAIT
    leader.lead(
        NoteReplicas,
        notes=ReplicationUpdate(faults={"job/default/a": "secret", "job/default/b": "secret"}),
    )
    assert route(leader, router) is None
    assert route(leader, router, "b").reason.startswith("missed: ")


def test_a_region_reports_its_own_undecided_fire_times(leader, router, monkeypatch, injector):
    agree(leader, members("eu"))
    for name, next_us in (("a", NOW), ("waiting", NOW - 5), ("future", NOW + 1)):
        leader.add(name, next_us)
    leader.add("barred", **IN_FRANCE)
    leader.hand_off("waiting", is_active=False)
    assert router.decided_until() == (NOW, (("job_a", NOW), ("job_waiting", NOW - 5)))
    assert injector.reported == []
    monkeypatch.setattr(regions, "BEHIND_MAX", 1)
    injector.fail(router, "runs_elsewhere", lambda job, *_: job.name == "a")
    assert router.decided_until() == (NOW - 6, (("job_a", NOW),))
    assert injector.reported == [("job", "job_a")]


def test_the_view_names_the_region_that_runs_a_job(leader, peer):
    job = leader.add()
    assert (leader.view.run_elsewhere(job), leader.view.count_due(NOW + 1)) == ("", 1)
    copy_from(leader, "us")
    assert leader.view.run_elsewhere(job).startswith("no region runs it")
    leader.hand_off(region="us")
    assert leader.view.run_elsewhere(job).startswith("it is assigned to us")
    assert leader.view.count_due(NOW + 1) == 0
    leader.workflow({"load": HTTP}, **IN_FRANCE)
    assert "FR" in leader.view.residency_violation(leader.view.job("job_nightly.load"))


class Exchange:
    """The handoff service of `eu`, and the reports with which `us` responds to it."""

    def __init__(self, leader, peer):
        self.remote, self.problems, self.fetches, self.is_reachable = {}, {}, [], True
        self.service = HandoffService(
            "n1",
            leader,
            leader,
            epoch=lambda: leader.view.epoch,
            fetch=self._fetch,
            problem=lambda job: self.problems.get(job.name, ""),
        )
        self.start = lambda: leader.spawn(self.service.run(peer))

    async def _fetch(self, region, cursor):
        self.fetches.append(region)
        assert len(self.fetches) < 500, "reports are fetched without a pause"
        if not self.is_reachable:
            raise NotReady("no response")
        reports, self.remote = self.remote, {}
        return ReportPage(
            cursor=Cursor("us"), reports=reports, ballot=BALLOT, progress=Progress(NOW)
        )

    def page(self):
        return self.service.page(Cursor())

    def report(self, name="a"):
        return self.page().reports.get(f"job_{name}")

    def mirror(self, name="a", **changes):
        self.remote[f"job_{name}"] = structs.replace(self.report(name), **changes)


@pytest.fixture
def exchange(leader, peer, monkeypatch, injector):
    for name, seconds in (
        ("RECHECK_US", 1),
        ("MISPLACED_US", 2),
        ("ABANDONED_US", 2),
        ("CONTACT_US", 2),
    ):
        monkeypatch.setattr(handoffs, name, seconds * SECOND)
    yield Exchange(leader, peer)
    assert injector.reported == []


def test_handoffs_follow_each_member_until_the_region_is_alone(leader, exchange):
    assert exchange.page() is None
    task = exchange.start()
    leader.wait(0.6)
    agree(leader, members("ap", "eu"))
    exchange.is_reachable = False
    leader.wait(0.9)
    assert (exchange.fetches, exchange.service.alarms) == (["us", "us", "ap", "ap"], [])
    agree(leader, members("eu"))
    leader.wait(0.2)
    assert (task.done(), exchange.page()) == (True, None)


def test_progress_lists_the_due_jobs_that_are_active_here(leader, exchange):
    leader.add("a", NOW + 1000)
    leader.add("future", NOW + HOUR)
    leader.add("foreign")
    copy_from(leader, "us", "foreign")
    exchange.start()
    assert exchange.page().progress == Progress(NOW + 1000, {"job_a": NOW + 1000})
    leader.delete("placement//all")
    leader.add("unshared")
    leader.wait(0.2)
    assert [*exchange.page().progress.behind] == ["job_a"]
    assert exchange.report("unshared") is None


@pytest.mark.parametrize(
    "limit", ["engine.scheduler.handoffs.PAGE_MAX", "engine.federation.reports.PAGE_MAX"]
)
def test_only_the_last_page_of_reports_has_the_progress(leader, exchange, monkeypatch, limit):
    monkeypatch.setattr(limit, 1)
    monkeypatch.setattr(handoffs, "SLICE", 1)
    leader.add("a")
    leader.add("b")
    leader.add("c")
    leader.delay_s = 1
    exchange.start()
    assert exchange.page().progress is None


def test_reports_follow_edits_and_deletions_at_once(leader, exchange):
    exchange.start()
    leader.add()
    assert exchange.report().edits == {"eu": leader.now}
    copy_from(leader, "us")
    copy_from(leader, "us", "unknown")
    assert exchange.report().edits == {"us": 1}
    leader.ok(DeleteJob(id="job_a"))
    assert exchange.page().reports == {"job_a": None}
    leader.wait(0.2)


def test_a_failed_handoff_is_proposed_again_after_a_pause(leader, exchange):
    exchange.start()
    leader.wait(0.2)
    leader.add()
    leader.failures = [NotReady("no leader")]
    leader.wait(0.5)
    assert exchange.report().handoff is None
    leader.wait(0.15)
    assert exchange.report().active_from_us == NOW


def test_a_report_names_the_regions_that_would_split_dependent_jobs(leader, exchange):
    leader.add("a")
    leader.add("b", dependencies=["a"])
    exchange.start()
    leader.wait(0.2)
    assert (exchange.report("b").handoff.assignment.job, exchange.report().splitting) == (
        "default/a",
        (),
    )
    for name, problem, splitting in (
        ("a", "", ("us",)),
        ("b", "", ()),
        ("b", "no secret", ("us",)),
    ):
        exchange.mirror(name, handoff=None, problem=problem, splitting=())
        leader.wait(1.3)
        assert exchange.report().splitting == splitting
    exchange.problems["b"] = "no worker"
    leader.wait(1.3)
    assert exchange.report().splitting == ("us", "eu")


def test_a_job_returns_once_its_region_has_lacked_it_for_a_while(leader, exchange):
    leader.add(next_us=NOW + HOUR)
    leader.hand_off(region="us", is_active=False)
    exchange.start()
    leader.wait(1.9)
    assert exchange.report().active_from_us is None
    leader.wait(1)
    assert exchange.report().active_from_us == NOW + HOUR


@pytest.mark.parametrize(
    ("schedule", "region", "reason"),
    [
        ("@reboot", "us", f"{ASSIGNED_TO} us"),
        ("@reboot", "eu", ""),
        ("@reboot", "gone", UNASSIGNED),
        ("@daily", "us", ""),
    ],
)
def test_a_reboot_job_of_another_region_is_skipped_without_a_report(
    leader, exchange, schedule, region, reason
):
    job = leader.add(schedule=schedule)
    leader.hand_off(region=region, is_active=False)
    handoff = leader.view.replicated.handoff(job.id)
    assert exchange.service.outcome(job, handoff, NOW, NOW) == WAIT
    exchange.start()
    leader.wait(0.2)
    assert exchange.service.outcome(job, handoff, NOW, NOW).reason == reason


@pytest.mark.parametrize(
    ("late_us", "remote", "is_alarm"),
    [
        (HOUR, {}, False),
        (HOUR, {"schedule": 0}, True),
        (HOUR, {"handoff": None}, True),
        (HOUR, None, True),
        (MINUTE, None, False),
    ],
)
def test_an_overdue_job_raises_an_alarm_unless_another_region_runs_it(
    leader, exchange, late_us, remote, is_alarm
):
    leader.add("local", NOW - HOUR)
    leader.add(next_us=NOW - late_us)
    leader.hand_off(region="us", is_active=False)
    exchange.start()
    if remote is not None:
        exchange.mirror(
            **{"handoff": structs.replace(exchange.report().handoff, active_from_us=1)} | remote
        )
    leader.wait(1)
    assert exchange.service.alarms == []
    leader.wait(0.2)
    assert any("overdue" in alarm.message for alarm in exchange.service.alarms) == is_alarm


@pytest.mark.parametrize("enabled", [True, False])
def test_an_enabled_job_that_stays_misplaced_raises_an_alarm(leader, exchange, enabled):
    leader.save("placement//all", runs="all_clusters")
    leader.add()
    leader.ok(leader.update(enabled=enabled))
    exchange.start()
    leader.wait(2)
    assert exchange.service.alarms == []
    leader.wait(1.5)
    assert (
        any("placement requires" in alarm.message for alarm in exchange.service.alarms) == enabled
    )


def test_jobs_that_only_a_lost_region_has_raise_an_alarm(leader, exchange):
    leader.add()
    exchange.start()
    exchange.remote["job_only_there"] = exchange.report()
    leader.wait(2.5)
    assert exchange.service.alarms == []
    exchange.is_reachable = False
    leader.wait(3.5)
    (alarm,) = exchange.service.alarms
    assert "no other region has 1 of its jobs" in alarm.message


@pytest.mark.parametrize("next_us", [NOW, NOW + HOUR], ids=["due", "idle"])
def test_a_region_counts_as_outdated_once_an_edit_has_had_time_to_arrive(
    leader, exchange, monkeypatch, next_us
):
    monkeypatch.setattr(handoffs, "RECHECK_US", HOUR)
    monkeypatch.setattr("engine.federation.handoff.EDIT_DELAY_US", SECOND)
    leader.add(next_us=next_us)
    exchange.start()
    exchange.mirror(handoff=None)
    leader.wait(1.2)
    leader.edit(description="new")
    for seconds, confirmed in ((0.9, ("eu", "us")), (0.4, ("eu",))):
        leader.wait(seconds)
        assert exchange.report().handoff.assignment.confirmed == confirmed


def test_a_job_moves_soon_after_the_run_that_held_it_back(leader, exchange, monkeypatch):
    monkeypatch.setattr(handoffs, "RECHECK_US", HOUR)
    leader.save("placement//all", mode="failover", runs="preferred", regions=["us", "eu"])
    leader.add()
    exchange.start()
    exchange.mirror(handoff=None)
    leader.wait(1)
    assert exchange.report().active_from_us == NOW
    leader.fire()
    leader.wait(0.3)
    assert exchange.report().active_from_us is None


def test_all_reports_are_rebuilt_if_changes_were_dropped(leader, peer, monkeypatch):
    monkeypatch.setattr(handoffs, "EVENTS_MAX", 2)
    exchange = Exchange(leader, peer)
    exchange.start()
    jobs = {leader.add(name).id for name in "abc"}
    assert exchange.page().reports.keys() == jobs


@pytest.mark.parametrize("is_shared", [True, False])
def test_an_overdue_job_without_a_handoff_raises_an_alarm_if_it_is_shared(
    leader, exchange, is_shared
):
    leader.add(next_us=NOW - HOUR)
    copy_from(leader, "us")
    if not is_shared:
        leader.delete("placement//all")
    exchange.is_reachable = False
    exchange.start()
    leader.wait(1.2)
    assert len(exchange.service.alarms) == is_shared
