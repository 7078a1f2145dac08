"""Real-time collaboration in the console: user presence and shared text editing.

Like the canvas's script, this one is built from the `source` directory next to this file.
"""
