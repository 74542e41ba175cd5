"""Lab 26, transactions: isolation anomalies, two-phase commit and sagas."""
