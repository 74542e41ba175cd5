"""The processes that check answers. They never run a student's code themselves."""
