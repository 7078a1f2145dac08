"""What all routes of the REST API share: routing, errors, middleware and OpenAPI."""

import os

# Released import paths; see `app.compat`.
__path__.append(os.path.join(os.path.dirname(os.path.dirname(__file__)), "compat", "api"))
