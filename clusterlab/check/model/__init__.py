"""The description of a system under test, which all searches share.

A `Model` says what the system is and what it must guarantee. Its `Faults` say what can go wrong,
and its `Bounds` say how much of that the model checker explores. The division follows Stateright,
where one `ActorModel` serves every search strategy, and DSLabs, where `SearchSettings` adds the
limits of a search to the `TestSettings` that all kinds of tests share.
"""
