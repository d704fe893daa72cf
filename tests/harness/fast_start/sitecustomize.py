"""Makes garbage collection less frequent in every Python that a test suite starts locally.

Most of these processes import for a second and then exit. The collector takes a quarter of that
time and finds nothing. Daemons on hosts keep Python's defaults.
"""

import gc

gc.set_threshold(50_000)
