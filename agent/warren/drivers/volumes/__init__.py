"""Creates, fills, measures and moves volumes, with built-in and custom drivers."""
