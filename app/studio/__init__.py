"""The webhook studio: store, inspect, resend and convert the requests sent to bins."""
