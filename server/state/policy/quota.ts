import { DomainError } from "../../lib/base/domain-error.ts";
import type { Growth } from "./write-growth.ts";

/**
 * The share of a byte quota by which updates of existing keys may exceed it. A full tenant must be able to clean up,
 * and Kubernetes deletes an object with finalizers by first updating it to a slightly larger one.
 */
const UPDATE_MARGIN = 0.1;

/** A quota that a write would exceed. `used` includes this member's proposals in flight. */
export interface Excess {
  readonly growth: Growth;
  readonly quota: "keys" | "bytes";
  readonly used: number;
}

/** Returns the first quota that a write would exceed, or undefined if the write fits in every account. */
export function findExcess(growths: readonly Growth[]): Excess | undefined {
  for (const growth of growths) {
    const { account, keys, bytes } = growth;
    const { keys: maxKeys = Infinity, bytes: maxBytes = Infinity } = account.limits;
    const usedKeys = account.keys + account.activity.pendingKeys;
    if (keys > 0 && usedKeys + keys > maxKeys) return { growth, quota: "keys", used: usedKeys };
    const usedBytes = account.bytes + account.activity.pendingBytes;
    const allowedBytes = keys > 0 ? maxBytes : maxBytes * (1 + UPDATE_MARGIN);
    if (bytes > 0 && usedBytes + bytes > allowedBytes) return { growth, quota: "bytes", used: usedBytes };
  }
  return undefined;
}

/** Checks whether a write leaves every account at most half full, so that an estimate of its growth is good enough. */
export function fitsEasily(growths: readonly Growth[]): boolean {
  for (const { account, keys, bytes } of growths) {
    const { limits, activity } = account;
    if (2 * (account.keys + activity.pendingKeys + keys) > (limits.keys ?? Infinity)) return false;
    if (2 * (account.bytes + activity.pendingBytes + bytes) > (limits.bytes ?? Infinity)) return false;
  }
  return true;
}

/** Counts a refusal, and returns the error for the client. */
export function refuseExcess({ growth, quota, used }: Excess): DomainError {
  const { name, limits, activity } = growth.account;
  activity.countRefusal(quota);
  const detail =
    `for prefix "${name}": it uses ${String(used)} of ${String(limits[quota])} ${quota}, ` +
    `and this write would add ${String(growth[quota])}; delete keys under the prefix, or raise its limit`;
  return new DomainError("quota-exceeded", { detail });
}

/** Counts a write's growth as pending. Call the returned function when the write has been applied or has failed. */
export function reserveGrowth(growths: readonly Growth[]): () => void {
  addPending(growths, 1);
  return () => {
    addPending(growths, -1);
  };
}

function addPending(growths: readonly Growth[], sign: 1 | -1): void {
  for (const { account, keys, bytes } of growths) {
    account.activity.pendingKeys += sign * keys;
    account.activity.pendingBytes += sign * bytes;
  }
}
