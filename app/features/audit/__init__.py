"""The tamper-evident audit log, erasure of personal data, redaction of runs, and legal holds."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    requires=("files", "logs"),
    routes=(
        Routes("api:router", under=("/api/v1/audit",)),
        Routes("erasure_api:router", under=("/api/v1/audit/erase", "/api/v1/audit/redact")),
    ),
    commands=(
        Command("access audit", "cli:app"),
        Command("access hold", "holds_cli:app"),
    ),
    pages=("audit",),
    services=(
        Service("audit", "wiring:audit_verifier", on="every node"),
        Service(
            "earlier-passwords",
            "earlier_passwords:EarlierPasswordRedactor",
            on="every node",
            when=lambda node: bool(node.view.unredacted_until_us),
            may_return=True,
        ),
    ),
    alarms="wiring:alarms",
    setup="wiring:setup",
)
