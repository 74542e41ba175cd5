"""Try the built site in browsers. The top-level package `website` builds it."""
