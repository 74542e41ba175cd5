"""Files for other tools: Moodle, Gradescope, nbgrader and Otter."""
