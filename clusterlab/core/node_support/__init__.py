"""The implementation of `Node`: its fields, components, output methods and reloading."""
