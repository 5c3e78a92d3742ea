import type { EnvVar } from "../kubernetes-objects.ts";

/** A pod or a pod template. */
export interface PodWithEnvironment {
  readonly spec?: {
    readonly containers: readonly { readonly image?: string; readonly env?: readonly { readonly name: string }[] }[];
  };
}

/** Enables value files in an image from before data format 4. Later images ignore it. */
export const VALUE_FILES_ENVIRONMENT: EnvVar = { name: "KVORUM_VALUE_FILES", value: "on" };

/**
 * Checks whether a template keeps the variable that an older operator has given it. It does until its image changes, so
 * that a pinned member neither restarts nor behaves differently.
 */
export function keepsValueFilesVariable(template: PodWithEnvironment | undefined, desiredImage: string): boolean {
  const { image, env = [] } = template?.spec?.containers[0] ?? {};
  return image === desiredImage && env.some(({ name }) => name === VALUE_FILES_ENVIRONMENT.name);
}
