"""Commands as tests run them: an order without a log, and what came of it."""

from __future__ import annotations

from typing import Any

from engine.dispatch.commands import CommandSettings, Order, Ran, run
from tests.kit.programs import require_program

ALL = CommandSettings(modes=("host", "sandbox"), users=("*",))


def order(line: str, timeout_s: float = 30, **options: Any) -> Order:
    """One that runs a line; `secrets` are by `default/name`."""
    return Order(
        execution_id="exe_1",
        attempt=1,
        job_id="job_a",
        namespace="default",
        name="a",
        scheduled_us=1_000_000,
        timeout_us=round(timeout_s * 1e6),
        secrets=options.pop("secrets", {}),
        options={"run": line, **options},
    )


async def ran(line: str, settings: CommandSettings = ALL, **how: Any) -> Ran:
    """What came of a line."""
    return await run(order(line, **how), settings, lambda _: None)


async def boxed(line: str, settings: CommandSettings = ALL, **how: Any) -> Ran:
    """What came of a line in a sandbox."""
    require_program("bwrap", "bubblewrap")
    return await ran(line, settings, mode="sandbox", **how)
