"""The decisions about pushed images: where they go, and when they are copied or removed."""
