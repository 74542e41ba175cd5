"""Lab 50: nodes agree on the highest number."""
