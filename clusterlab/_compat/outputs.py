"""`Outputs`, the former base class of `Node` that held `send` and the other output methods."""

from clusterlab.core.node import Node, NodeId


class Outputs(Node):
    """A node that doesn't need an ID."""

    id: NodeId = ""
