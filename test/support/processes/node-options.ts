/** Returns the variables that pass options to Node, whether it is started directly or by a launcher. */
export function nodeOptions(options: string) {
  return { NODE_OPTIONS: options, KVORUM_NODE_OPTIONS: options };
}

/** The same as a command prefix, as in `ClusterOptions.wrapper`. */
export function withNodeOptions(options: string): readonly string[] {
  return ["env", ...Object.entries(nodeOptions(options)).map((pair) => pair.join("="))];
}
