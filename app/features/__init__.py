"""The built-in features, one package each. See `app.feature`."""
