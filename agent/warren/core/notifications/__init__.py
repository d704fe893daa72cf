"""Turns the list of problems into messages. `manager/notifier.py` runs the steps in this order.

- `sightings`: which problems have lasted long enough to be sent, and which have ended
- `messages`: what a channel has not been told yet, and the text for it
"""
