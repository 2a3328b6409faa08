"""Search for the parts of a directed graph whose nodes all reach each other."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping


def strong_components[Node: Hashable](edges: Mapping[Node, Iterable[Node]]) -> list[list[Node]]:
    """Return the strongly connected components, in linear time (Kosaraju's algorithm).

    ``edges`` has the successors of every node. Neither search recurses, so paths can be long.
    """
    reverse: dict[Node, list[Node]] = {node: [] for node in edges}
    for node, successors in edges.items():
        for successor in successors:
            reverse[successor].append(node)
    visited = set[Node]()
    finished = [node for start in edges for node in _post_order(start, edges, visited)]
    assigned = set[Node]()
    components = (list(_post_order(start, reverse, assigned)) for start in reversed(finished))
    return [component for component in components if component]


def _post_order[Node: Hashable](
    start: Node, edges: Mapping[Node, Iterable[Node]], visited: set[Node]
) -> Iterator[Node]:
    """Visit the new nodes that ``start`` reaches, and yield each one after its successors."""
    if start in visited:
        return
    visited.add(start)
    path = [(start, iter(edges[start]))]
    while path:
        node, successors = path[-1]
        for successor in successors:
            if successor not in visited:
                visited.add(successor)
                path.append((successor, iter(edges[successor])))
                break
        else:
            path.pop()
            yield node
