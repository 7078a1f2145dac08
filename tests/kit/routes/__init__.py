"""A valid request for every route of the REST API, and the data that these requests refer to."""
