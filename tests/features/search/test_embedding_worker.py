"""Tests for the subprocess that computes embeddings."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from tests.kit.cluster import ROOT


@pytest.mark.slow
def test_onnx_runtime_does_not_start_its_telemetry(tmp_path):
    """With telemetry, it would store a device ID in the home directory."""
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    command = [sys.executable, "-c", "import app.features.search.embedding_worker"]
    subprocess.run(command, cwd=ROOT, env=environment, check=True)
    assert list(tmp_path.rglob("*")) == []
