"""Other correct answers, which the exercises must accept. Students don't get this file."""

from course.highest import Highest


class WithIf(Highest):
    def on_announce(self, src, m):
        if m.number > self.number:
            self.number = m.number


RIGHT = {"50/highest": (WithIf,)}
