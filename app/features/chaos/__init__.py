"""Chaos experiments, which inject faults and check that jobs still run."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/experiments/-", "/api/v1/experiments/*/-")),
        Routes("internal_api:router", under=("/internal/faults",)),
    ),
    # Peer nodes present their own token.
    public_paths=("/internal/faults",),
    commands=(Command("cluster experiment", "cli:app"),),
    pages=("experiments",),
    services=(Service("experiments", "wiring:experiment_runner"),),
    alarms="wiring:alarms",
)
