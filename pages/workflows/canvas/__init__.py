"""The workflow canvas: a visual editor for a graph of steps and the YAML behind it."""
