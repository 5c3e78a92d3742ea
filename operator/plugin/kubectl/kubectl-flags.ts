/** kubectl's flags that choose the API server, the identity and the namespace. */
export interface ConnectionFlags {
  readonly namespace?: string;
  readonly context?: string;
  readonly kubeconfig?: string;
  readonly as?: string;
  readonly asGroup?: readonly string[];
}

/** Returns the arguments that make a kubectl process use the same API server and identity as the plugin. */
export function kubectlFlags({ kubeconfig, context, as, asGroup = [] }: ConnectionFlags): readonly string[] {
  const singleValueFlags = Object.entries({ kubeconfig, context, as }).flatMap(([name, value]) =>
    value ? [`--${name}=${value}`] : [],
  );
  return [...singleValueFlags, ...asGroup.map((group) => `--as-group=${group}`)];
}
