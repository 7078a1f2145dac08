"""System calls that only some platforms or builds of Python have, with portable fallbacks.

Each function checks for the call itself, not for the platform's name: conda's Python for Linux, for
example, lacks calls that the kernel has. See `docs/reference/platforms.md`.
"""
