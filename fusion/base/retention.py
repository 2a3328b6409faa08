"""Numbers of records that the VRM keeps, the latest ones; their readers need them too."""

#: Of each kind: tasks, failovers, migrations, recommendations, changes of alarms.
KEPT_RECORDS = 10_000

KEPT_EVENTS = 100_000
