"""Private: the tools for writing and checking course content.

Teachers use most of them through `clusterlab course`, which shares its code with `make labs` and
`make tool ARGS=answers`. Only maintainers run `planted_bugs`, `hunt_bugs` and `game_answers`.
"""
