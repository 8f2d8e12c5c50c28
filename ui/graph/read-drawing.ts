/** Parses the Mermaid diagram of a graph run into nodes and edges. */

/** A node, with its id in the diagram. The start node has an empty name. */
export interface DrawnNode {
  readonly id: string;
  readonly name: string;
  /** Number of times that the node has started. */
  readonly started: number;
}

/** An edge, with the number of times that `to` followed `from`. */
export interface DrawnEdge {
  readonly from: string;
  readonly to: string;
  readonly count: number;
}

/** The executed part of a graph. */
export interface DrawnGraph {
  readonly nodes: readonly DrawnNode[];
  readonly edges: readonly DrawnEdge[];
}

const NODE = /^ {2}(n\d+)(?:\(\( \)\)|\["(.*)"\])$/;
const EDGE = /^ {2}(n\d+) -->(?:\|(\d+)\|)? (n\d+)$/;

/** Parses a diagram. Unrecognized lines are ignored. */
export function readDrawing(text: string): DrawnGraph {
  const lines = text.split("\n");
  const edges = lines.flatMap((line): DrawnEdge[] => {
    const [, from, count = "1", to] = EDGE.exec(line) ?? [];
    return from === undefined || to === undefined ? [] : [{ from, to, count: Number(count) }];
  });
  const started = new Map<string, number>();
  for (const { to, count } of edges) started.set(to, (started.get(to) ?? 0) + count);
  const nodes = lines.flatMap((line): DrawnNode[] => {
    const [, id, label = ""] = NODE.exec(line) ?? [];
    if (id === undefined) return [];
    // Decode Mermaid's numeric escapes of markup characters.
    const name = label.replaceAll(/#(\d+);/g, (_, code: string) =>
      String.fromCodePoint(Number(code)),
    );
    return [{ id, name, started: started.get(id) ?? 0 }];
  });
  return { nodes, edges };
}
