"""Remedies: changes of a datacenter that help against the causes of an outage.

One table has the advice and the edits of the file for each sort of weakness. Surveys print its
advice. ``chaos run --remedies`` tests its edits, since obvious advice often does not help, and
since an experiment can also pass for a wrong reason.
"""
