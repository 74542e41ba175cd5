"""Grades a class's submissions: `clusterlab grade FOLDER`.

| step | modules |
|---|---|
| read the assignment and its tasks | `assignment`, `tasks`, `exercise_task` |
| list the files in folders and zip files, within limits | `archives` |
| read the class list | `spreadsheets`, `class_lists` |
| find out which students each file belongs to | `platforms`, `submissions`, `roster`, `groups` |
| find out who submitted late | `deadlines` |
| find the answers in a file | `cells`, and `exercises.answer_code` |
| check each answer in a separate process | `workers`, `judge`, `together`, `time_budget` |
| call the student's code from that process | `stand_in`, `conversation`, `wire` |
| run the student's code in a sandbox | `learner`, `cage`, `landlock`, `source_importer` |
| grade the term project | the package `projects` |
| add up the points and write the reports | `grades`, `settings`, `reports`, `beliefs` |
| return the results to a platform | `roster`, `moodle`, `gradescope` |
"""
