"""The checks that run on real CI runners, and their rehearsal on a host of the local fleet."""
