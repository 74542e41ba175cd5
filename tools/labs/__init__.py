"""Generate the labs, and work through them as a learner would."""
