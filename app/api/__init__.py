"""What all routes of the REST API share: routing, errors, middleware and OpenAPI."""
