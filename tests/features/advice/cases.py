"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from app.features.jobs.rescheduling import COMMENT_PREFIX
from tests.kit.routes.requests import Case

if TYPE_CHECKING:
    from tests.kit.routes.data import Data


CASES = {
    "apply_balance": Case("balance/apply", {"jobs": [{"id": "$job"}]}),
    "plan_night": Case("night/plan", {"jobs": ["$job"]}),
    "apply_night": Case("night/apply", {"moves": []}),
    "read_night": Case("night/$new_batch"),
    "undo_balance": Case("balance/undo", {"batch": "$new_batch"}),
    "job_recommendations": Case("jobs/$job/recommendations"),
    "preview_recommendations": Case("jobs/$job/recommendations/preview"),
    "apply_recommendations": Case("jobs/$job/recommendations/apply", status=409),
    "dismiss_recommendation": Case("jobs/$job/recommendations/dismiss?part=retry", status=409),
    "start_trial": Case("jobs/$new_nightly_job/recommendations/trial", {"schedule": "0 3 * * *"}),
}

WITHOUT_INPUT = ("read_balance", "list_recommendations")


async def new_nightly_job(data: Data) -> str:
    job = await data.new_enabled_job()
    await data.call(f"jobs/{job}", {"schedule": "0 2 * * *"}, "PATCH")
    return job


async def new_batch(data: Data) -> str:
    """Create a load balancer batch, which is recorded in the comment of a job version."""
    batch = f"bal_{next(data.numbers):012}"
    await data.call(
        f"jobs/$new_job?comment={COMMENT_PREFIX}{batch}: moved", {"window": "5m"}, "PATCH"
    )
    return batch
