"""Answers about kinds of objects that no host of the emulator has."""

from __future__ import annotations


class AbsentAnswers:
    def _none(self, wanted: int, flags: int) -> tuple[list[object], int]:
        return [], 0

    connect_list_all_interfaces = connect_list_all_node_devices = _none
    connect_list_all_nwfilters = connect_list_all_secrets = _none

    def _no_names(self, *_: object) -> list[str]:
        return []

    connect_list_defined_networks = connect_list_defined_storage_pools = _no_names
    connect_list_interfaces = node_list_devices = _no_names

    def _zero(self, *_: object) -> int:
        return 0

    connect_num_of_defined_networks = connect_num_of_defined_storage_pools = _zero
    connect_num_of_interfaces = node_num_of_devices = _zero
    connect_num_of_nwfilters = connect_num_of_secrets = _zero
