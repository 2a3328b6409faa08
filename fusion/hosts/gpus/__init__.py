"""GPUs of hosts: passed through to one VM, or shared by several (white paper 3.3.3)."""
