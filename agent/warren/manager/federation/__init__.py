"""The leader's side of peerings with other clusters."""
