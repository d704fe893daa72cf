"""The local fleet: test and demo hosts on one machine, reachable by ssh.

A host is a systemd-nspawn container, or a qemu virtual machine with Debian's own kernel. `make
demo`, Molecule and the fleet tests use this package through `python3 -m tests.fleet`.

It needs only the standard library and the packages in `apt-packages.txt`, because it runs before
any virtual environment exists. It creates bare hosts and does not install Warren.
"""
