/** A pod, or the template of one. */
export interface PodWithCommands {
  readonly spec?: { readonly containers: readonly { readonly command?: readonly string[] }[] } | undefined;
}

/** All words of the commands that a pod runs: they say how its member was started. */
export function containerCommands(pod: PodWithCommands | undefined): readonly string[] {
  return pod?.spec?.containers.flatMap(({ command = [] }) => command) ?? [];
}
