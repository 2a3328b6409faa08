"""Tables of the state history, a module each.

Tasks, alarms, migrations and similar records change seldom, and do not fit the fixed columns of a
frame. A section requests one kind of them, and adds only the changes to a sample. A new table
therefore needs no change of the frames. Start with the interface in ``section``.
"""
