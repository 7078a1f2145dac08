"""Charts of runs by any measure and grouping, and the comparison of selected runs."""

from app.feature import Feature, Routes

FEATURE = Feature(
    requires=("files", "sql"),
    routes=(Routes("api:router", under=("/api/v1/explore",)),),
    pages=("explore",),
)
