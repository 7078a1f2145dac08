"""A `chronos worker` whose commands do nothing, for measuring worker overhead."""

from __future__ import annotations

from app.cli.serve import main
from engine.dispatch.commands import Ran, runner


async def _nothing(*_arguments: object) -> Ran:
    return Ran(began=True, exit_status=0)


runner.run = _nothing  # type: ignore[attr-defined]  # replaces the imported name

if __name__ == "__main__":
    main()
