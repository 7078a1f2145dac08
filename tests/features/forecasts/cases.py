"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from engine.state.messages.models import RecordModels
from tests.kit.engine.executions import CARD
from tests.kit.routes.requests import Case

if TYPE_CHECKING:
    from tests.kit.routes.data import Data


CASES = {
    "job_accuracy": Case("jobs/$job/accuracy"),
    "job_forecast": Case("jobs/$job/forecast"),
    "job_risk": Case("jobs/$job/risk"),
    "read_model": Case("models/$model"),
    "train_models": Case("models/train", {"job": "$job"}),
}

WITHOUT_INPUT = (
    "load_accuracy",
    "forecast_batch",
    "forecast_load",
    "list_models",
    "list_risks",
)


async def model(data: Data) -> str:
    card = replace(CARD, job_id=await data.fill("$job"))
    data.api_node.store.apply(RecordModels(models=(card,)))
    return card.id
