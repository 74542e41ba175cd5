"""The follow-up questions of an interviewer, which short runs answer for any design.

| Module | Contents |
|---|---|
| `catalog` | The questions that apply to a design, each with its faults or its load |
| `scaling` | A smaller copy of a design whose load would take too long to simulate |
| `review` | Runs the follow-ups one at a time, and ranks the weaknesses |
| `answer` | What happened in one follow-up, and the request that shows it |
| `diagnosis` | Which of a design's choices explains a failure, and how to fix it |
"""
