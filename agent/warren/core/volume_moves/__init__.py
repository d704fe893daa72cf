"""Decides when and where local volumes move. `model/volume_moves.py` defines the phases."""
