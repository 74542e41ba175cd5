"""Solve the game's levels, and play them in a browser."""
