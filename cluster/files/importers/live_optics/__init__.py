"""Workbooks of Live Optics for VMware.

Their owners often have no other export. The workbook has an inventory like that of RVTools under
other names, and the means and peaks of hosts and VMs without their times. This package has the
names and the sheet of the hosts' loads; rows are read as those of RVTools are. Start with
``reader``.
"""
