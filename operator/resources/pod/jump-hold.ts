import type { EnvVar, PodWithEnvironment } from "../kubernetes-objects.ts";

/** Makes a member refuse clients for as long as its pod lasts. It is no flag, which a pinned older image would reject. */
export const JUMP_HOLD_ENVIRONMENT: EnvVar = { name: "KVORUM_HOLD_UNTIL_JUMP", value: "on" };

/** Checks whether a pod or a template has that hold. */
export function hasJumpHold(template: PodWithEnvironment | undefined): boolean {
  return template?.spec?.containers[0]?.env?.some(({ name }) => name === JUMP_HOLD_ENVIRONMENT.name) === true;
}
