"""The node, the REST API, the command line and the shell of the console."""

import os

# Released import paths; see `app.compat`.
__path__.append(os.path.join(os.path.dirname(__file__), "compat"))
