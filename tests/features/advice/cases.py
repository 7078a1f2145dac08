"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.kit.routes.requests import Case

if TYPE_CHECKING:
    from tests.kit.routes.data import Data


CASES = {
    "apply_balance": Case("balance/apply", {"jobs": [{"id": "$job"}]}),
    "plan_night": Case("night/plan", {"jobs": ["$job"]}),
    "apply_night": Case("night/apply", {"moves": []}),
    "read_night": Case("night/$new_batch"),
    "undo_night": Case("night/$new_batch/undo"),
    "undo_balance": Case("balance/undo", {"batch": "$new_batch"}),
    "job_recommendations": Case("jobs/$job/recommendations"),
    "preview_recommendations": Case("jobs/$job/recommendations/preview"),
    "apply_recommendations": Case("jobs/$job/recommendations/apply", status=409),
    "dismiss_recommendation": Case("jobs/$job/recommendations/dismiss?part=retry", status=409),
    "start_trial": Case("jobs/$new_nightly_job/recommendations/trial", {"schedule": "0 3 * * *"}),
}

WITHOUT_INPUT = ("read_balance", "list_night_plans", "list_recommendations")


async def new_nightly_job(data: Data) -> str:
    job = await data.new_enabled_job()
    await data.call(f"jobs/{job}", {"schedule": "0 2 * * *"}, "PATCH")
    return job


async def new_batch(data: Data) -> str:
    """Apply a plan that moves one job."""
    job = await data.call(f"jobs/{await new_nightly_job(data)}", method="GET")
    move = {"job": job["id"], "version": job["version"], "schedule": "0 3 * * *", "window": "0s"}
    move |= {"current": job["schedule"], "timezone": "UTC", "measure": "jobs", "peak": 1}
    return (await data.call("night/apply", {"moves": [move]}))["batch"]
