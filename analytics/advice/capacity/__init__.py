"""Forecasts the workers needed by convolving known fire times with learned durations."""
