"""One folder with all that explains an incident, and without secrets.

The evidence of an incident is spread over logs, databases and processes, and is often passed on to
other people. So a collection takes only the fields that ``included`` lists, and ``redaction``
removes secrets that have reached texts. Parties that do not answer are noted as missing. Start with
``collect``.
"""
