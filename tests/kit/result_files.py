"""Files of each type that the console shows, and a job that leaves them as its results."""

import io
import json

import pandas as pd
import plotly.graph_objects as go
from PIL import Image

COPY = 'cp -R out/. "$CHRONOS_FILES"'
"""The command of a job whose results are the folder `out` of its code."""
FIGURE = go.Figure(go.Bar(x=["a", "b"], y=[1, 2]), layout={"title": "Revenue by shop"})


def image(form):
    content = io.BytesIO()
    Image.new("RGB", (40, 30), "teal").save(content, form)
    return content.getvalue()


def parquet(**columns):
    return pd.DataFrame(columns).to_parquet()


def notebook(*outputs):
    """Return a notebook with a heading, and a cell that has these outputs."""
    cells = [
        {"cell_type": "markdown", "source": ["# Daily ", "report"], "metadata": {}},
        {"cell_type": "code", "source": "show()", "outputs": outputs, "metadata": {}},
    ]
    return json.dumps({"nbformat": 4, "nbformat_minor": 4, "metadata": {}, "cells": cells})


def display(media_type, value):
    return {"output_type": "display_data", "data": {media_type: value}, "metadata": {}}


def leave_files(project, name, files, command=COPY, *, succeeds=True):
    """Run a job that leaves these files, and return the run."""
    project.write({f"out/{path}": content for path, content in files.items()})
    project.apply({"name": name, "schedule": "@yearly", "command": command, "code": "."})
    return project.succeed(name) if succeeds else project.run(name)
