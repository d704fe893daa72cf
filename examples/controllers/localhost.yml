---
# The inventory that ansible-rulebook requires.
all:
  hosts:
    localhost:
