import { timestamp } from "../types/condition.ts";
import { ANNOTATIONS } from "../types/names.ts";
import { leaseKind } from "./kinds.ts";
import type { KubeClient } from "./kube-client.ts";
import type { ObjectKey } from "./object-key.ts";

/**
 * Returns when an operator that checks the stores' credentials first ran here. The Lease keeps that time, so that a store
 * which is created during a restart does not pass for one from an earlier release.
 */
export async function checksStoresSince(client: KubeClient, lease: ObjectKey, nowMs: number): Promise<number> {
  const recorded = (await client.get(leaseKind, lease)).metadata.annotations?.[ANNOTATIONS.checksStoresSince];
  const sinceMs = Date.parse(recorded ?? "");
  if (!Number.isNaN(sinceMs)) return sinceMs;
  const patch = { metadata: { annotations: { [ANNOTATIONS.checksStoresSince]: timestamp(nowMs) } } };
  await client.mergePatch(leaseKind, lease, patch);
  return nowMs;
}
