"""The state machine's rules, one module per subject. Importing this package registers them."""

from engine.core.registry import import_all

import_all(__name__, __path__)
