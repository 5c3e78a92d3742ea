import { MEMBER_CONTAINER } from "../types/names.ts";
import type { podKind } from "./kinds.ts";

type PodStatus = NonNullable<(typeof podKind)["objects"]>["status"];
export type ContainerStatus = NonNullable<NonNullable<PodStatus>["containerStatuses"]>[number];

/** Finds the status of the member's own container. A sidecar may run while the kubelet still pulls the member's image. */
export function memberContainerStatus(status: PodStatus): ContainerStatus | undefined {
  return status?.containerStatuses?.find(({ name }) => name === MEMBER_CONTAINER);
}
