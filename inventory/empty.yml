---
# The inventory of a run without -i. It has no hosts, so that such a run contacts none.
all: {}
