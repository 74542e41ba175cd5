"""Lab 33: the finale, in which the learner's own Raft runs the ticket shop."""
