"""An expression that is too expensive to evaluate."""

LARGE_STRING = "'aaaa'" + f".replace('a', '{'a' * 180}')" * 4 + " != ''"
