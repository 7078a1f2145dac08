"""The REST client that `chronosctl` and the console use."""

import os

# Released import paths; see `app.compat`.
__path__.append(os.path.join(os.path.dirname(os.path.dirname(__file__)), "compat", "client"))
