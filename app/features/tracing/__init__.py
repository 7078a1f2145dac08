"""Export of OpenTelemetry and Zipkin traces of runs."""

from app.feature import Feature

FEATURE = Feature()
