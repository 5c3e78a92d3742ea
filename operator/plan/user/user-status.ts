import { setCondition } from "../../types/condition.ts";
import type { EtcdUser, EtcdUserStatus } from "../../types/user/etcd-user.ts";
import type { UserReason } from "../../types/user/user-reason.ts";
import { truncateMessage } from "../backup/status-message.ts";

/** Computes the status of an EtcdUser. Its Ready condition is True only for the reason UserReady. */
export function userStatus(
  { metadata: { generation = 0 }, status }: EtcdUser,
  { reason, message }: { readonly reason: UserReason; readonly message: string },
  nowMs: number,
): EtcdUserStatus {
  const ready = reason === "UserReady" ? "True" : "False";
  const update = { type: "Ready", status: ready, reason, message: truncateMessage(message) } as const;
  return {
    ...status,
    observedGeneration: generation,
    conditions: setCondition(status?.conditions, update, generation, nowMs),
  };
}
