"""Helpers that depend on no other part of the model.

Every layer may import these modules, so they contain nothing about hosts, VMs or storage. The most
important one is ``seeds``: it derives a separate random generator for each purpose, so that one
seed always gives the same run, and a new random draw does not change the others.
"""
