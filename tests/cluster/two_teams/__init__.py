"""Fixtures and helpers for the tenant isolation tests."""

import pytest

pytest.register_assert_rewrite(f"{__name__}.shared", f"{__name__}.sweep")
