/** A pod or a pod template. */
export interface PodWithCommands {
  readonly spec?: { readonly containers: readonly { readonly command?: readonly string[] }[] } | undefined;
}

/** Returns the commands of all of a pod's containers as one list of arguments. They show how the member was started. */
export function containerCommands(pod: PodWithCommands | undefined): readonly string[] {
  return pod?.spec?.containers.flatMap(({ command = [] }) => command) ?? [];
}
