"""A version stores its origin as fields. That of an earlier release is read from its comment."""

import pytest
from msgspec import structs

from engine.history.migrations.origins import origin_from_comment
from engine.history.queries.version_origins import imported_versions, versions_by_origin
from engine.model.jobs.origin import OriginKind, PredictedPeak, PredictedSaving, VersionOrigin
from engine.state.messages.jobs import UpdateJob
from tests.kit.pipeline import open_pipeline

SAVING = PredictedSaving(period_s=2_592_000, failures=3, time_ms=-20, retries=0)
RELEASED = {
    "advice: retry; why (predicted saving in 30 days: 3 failed runs, -20 ms, 0 retries)": (
        VersionOrigin(kind=OriginKind.RECOMMENDATION, note="retry; why", saving=SAVING)
    ),
    "trial: move (predicted saving in 60 s: 1 failed runs, 2 ms, 3 retries)": VersionOrigin(
        kind=OriginKind.TRIAL,
        note="move",
        saving=PredictedSaving(period_s=60, failures=1, time_ms=2, retries=3),
    ),
    "advice: kept after a trial: faster": VersionOrigin(
        kind=OriginKind.KEPT_TRIAL, note="kept after a trial: faster"
    ),
    "bulk bulk_0123456789ab: a: b\nc": VersionOrigin(
        kind=OriginKind.BULK_EDIT, batch="bulk_0123456789ab", note="a: b\nc"
    ),
    "balance bal_0123456789ab: starts later": VersionOrigin(
        kind=OriginKind.BALANCE, batch="bal_0123456789ab", note="starts later"
    ),
    "balance plan_0123456789ab: predicted peak of cpu: 2.50": VersionOrigin(
        kind=OriginKind.PLAN,
        batch="plan_0123456789ab",
        peak=PredictedPeak(measure="cpu", value=2.5),
    ),
    "imported again": VersionOrigin(kind=OriginKind.IMPORT),
}


@pytest.fixture
async def pipeline(tmp_path):
    async with open_pipeline(tmp_path) as opened:
        yield opened


def recorded(pipeline, *kinds, **filters):
    assert pipeline.api_node.history.wait_for(pipeline.view.applied_index, 10)
    versions = versions_by_origin(pipeline.api_node.history, *kinds, **filters)
    return [version.origin for version in reversed(versions)]


@pytest.mark.parametrize(("comment", "origin"), RELEASED.items())
def test_an_origin_survives_a_cluster_that_stores_only_its_comment(comment, origin):
    assert (origin.comment, origin_from_comment(comment)) == (comment, origin)


async def test_versions_of_an_earlier_release_keep_their_meaning(pipeline):
    job = pipeline.view.job((await pipeline.add("load", "0 2 * * *"))["id"])
    for comment in [*RELEASED, "bulk loads are slow"]:
        edit = UpdateJob(id=job.id, spec=job.spec, enabled=True, next_us=None, comment=comment)
        pipeline.api_node.store.apply(edit)
    for origin in RELEASED.values():
        assert recorded(pipeline, origin.kind) == [origin]
    assert recorded(pipeline, OriginKind.PLAN, batch="plan_0") == []


async def test_a_users_comment_is_only_displayed(pipeline):
    await pipeline.add("load", "0 2 * * *")
    for comment in RELEASED:
        await pipeline.client.patch(
            "/api/v1/jobs/default/load", params={"comment": comment}, json={}
        )
    assert pipeline.view.job("default/load").version == 1 + len(RELEASED)
    assert recorded(pipeline, *(origin.kind for origin in RELEASED.values())) == []
    assert (await pipeline.call("bulk"))["batches"] == []


async def test_the_baseline_of_an_import_has_each_import_and_the_version_before_it(pipeline):
    job = pipeline.view.job((await pipeline.add("load", "0 2 * * *"))["id"])
    for origin in (VersionOrigin(), VersionOrigin(), VersionOrigin(kind=OriginKind.IMPORT), None):
        edit = UpdateJob(id=job.id, spec=job.spec, enabled=True, next_us=None, comment="edited")
        pipeline.api_node.store.apply(structs.replace(edit, origin=origin))
    assert len(recorded(pipeline, OriginKind.IMPORT)) == 1
    versions = imported_versions(pipeline.api_node.history, [job.id])[job.id]
    assert [version.is_import for version in versions] == [False, False, True]
