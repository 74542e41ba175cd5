"""Starts, limits, talks to and stops the processes that run a learner's code.

There are two ways to use a process. A `Job` handles one request, and its limits guard against
accidents. Notebooks and `clusterlab project test` use jobs. A `Sandbox` answers many calls, and
assumes that the code is hostile. The grader runs each check as a job that calls a sandbox.

| runs in | module | subject |
|---|---|---|
| the parent | `process`, `monitor` | starting, measuring and killing a process |
| the parent | `jobs` | one request in the background, and pools of such jobs |
| the parent | `rpc` | calls to a sandbox |
| both | `limits`, `protocol`, `codec` | the limits, the lines and the values in them |
| the child | `connection`, `host` | receiving a request, and answering calls |
| the child | `timeouts`, `thread_timers`, `output` | infinite loops and printed text |
| the child | `sandbox`, `landlock`, `importer` | the restrictions for hostile code |

The sandbox's codec uses `clusterlab/core/values` only for unusual objects, which the checker passes
along unopened. The checker must not decode a reply as it would a trace, because loading a trace
imports the modules that the trace names. For the same reason, it never opens a file that a reply
names.

A change to the runner must keep these guarantees, which `tests/runner/`, `tests/classroom/` and
`tests/exercises/test_runaway_answers.py` test:

- An infinite loop, a blocking call, too much memory or too much output gets one clear message, also
  on macOS and Windows.
- No process, file or folder outlives a check, even after an interrupt.
- A failure before the learner's code starts is never blamed on the learner.
- A submission can't read solutions, seeds or other files, change files, open connections, keep
  hidden state, forge its verdict or make the checker run code. `tools/sample_class.py` tries 23
  such cheats.
- A result is the same with and without the sandbox, and in every run. So graded searches are
  limited by states and steps, not by time.
- A stage that is stopped keeps its finished tests.
"""
