"""For each Python that `tools/run-tests` starts on this machine: look for garbage less often.

Most of them import for a second and then end. A quarter of that second is the collector's, which
finds nothing. Daemons on hosts have Python's own settings.
"""

import gc

gc.set_threshold(50_000)
