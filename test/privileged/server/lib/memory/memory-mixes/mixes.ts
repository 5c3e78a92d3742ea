import { seededRandom } from "#/server/lib/base/prng.ts";
import { LOADS } from "./loads.ts";

const MEGABYTE = 1_000_000;
/** Most faults need large values, so those are drawn more often. */
const VALUE_BYTES = [100, 3000, 20_000, 60_000, 300_000, MEGABYTE, MEGABYTE, 1.5 * MEGABYTE];

const ONE_MEMBER = { size: 1, isTls: false, threads: 0, valueBytes: MEGABYTE };

/** The mixes that have killed a member, or cut off its clients. Each load has its workers, connections and host. */
export const KNOWN_MIXES = {
  "stale-updates": {
    ...ONE_MEMBER,
    mebibytes: 1024,
    keys: 20,
    loads: [{ kind: "stale updates", workers: 300, connections: 1, host: 2 }],
  },
  "resuming-watchers": {
    ...ONE_MEMBER,
    mebibytes: 256,
    keys: 60,
    loads: [
      { kind: "puts", workers: 30, connections: 30, host: 2 },
      { kind: "lists of five keys", workers: 20, connections: 20, host: 2 },
      { kind: "resuming watchers", workers: 8, connections: 8, host: 2 },
    ],
  },
  "slow-follower": {
    ...ONE_MEMBER,
    size: 3,
    mebibytes: 256,
    keys: 20,
    loads: [
      { kind: "stalled lists", workers: 8, connections: 8, host: 2 },
      { kind: "writes that read", workers: 8, connections: 8, host: 2 },
      { kind: "updates", workers: 100, connections: 4, host: 2 },
      { kind: "streamed ranges", workers: 8, connections: 1, host: 2 },
    ],
  },
  "large-compare": {
    ...ONE_MEMBER,
    mebibytes: 256,
    keys: 250,
    loads: [{ kind: "compares of all values", workers: 1, connections: 1, host: 2 }],
  },
  "kept-values": {
    ...ONE_MEMBER,
    mebibytes: 256,
    keys: 250,
    loads: [
      { kind: "rewrites", workers: 1, connections: 1, host: 2 },
      { kind: "watchers of previous values", workers: 2, connections: 2, host: 2 },
    ],
  },
  "waiting-rewrites": {
    ...ONE_MEMBER,
    mebibytes: 256,
    keys: 20,
    loads: [
      { kind: "kept values with previous values", workers: 300, connections: 4, host: 2 },
      { kind: "slow lists", workers: 8, connections: 8, host: 2 },
    ],
  },
  "json-gateway": {
    ...ONE_MEMBER,
    mebibytes: 256,
    keys: 40,
    loads: [
      { kind: "resuming JSON watchers", workers: 20, connections: 20, host: 2 },
      { kind: "JSON puts with previous values", workers: 20, connections: 20, host: 2 },
      { kind: "JSON lists", workers: 16, connections: 16, host: 2 },
      { kind: "JSON snapshots", workers: 3, connections: 3, host: 2 },
    ],
  },
};

export function drawMix(seed: number) {
  const random = seededRandom(seed);
  const pick = (choices) => choices[random.below(choices.length)];
  const valueBytes = pick(VALUE_BYTES);
  const kinds = Object.keys(LOADS);
  const loads = Array.from({ length: pick([3, 4]) }, () => {
    const [kind] = kinds.splice(random.below(kinds.length), 1);
    const workers = Math.min(pick([8, 30, 100, 300]), LOADS[kind].maxWorkers ?? Infinity);
    return { kind, workers, connections: Math.min(pick([1, 4, 100]), workers), host: pick([2, 2, 3, 4]) };
  });
  const keys = Math.min(Math.ceil((pick([20, 60, 250]) * MEGABYTE) / valueBytes), 10_000);
  const [mebibytes, isTls, threads] = [pick([256, 1024]), pick([false, true]), pick([0, 2])];
  return { mebibytes, size: seed % 3 === 0 ? 3 : 1, isTls, threads, keys, valueBytes, loads };
}

export function describeMix({ mebibytes, size, isTls, threads, keys, valueBytes, loads }): string {
  const parts = loads.map(
    ({ kind, workers, connections, host }) => `${kind} (${workers} on ${connections}, host ${host})`,
  );
  return (
    `${size} × ${mebibytes} MiB, ${isTls ? "TLS" : "plaintext"}, ${threads} threads, ` +
    `${keys} keys of ${valueBytes} bytes: ${parts.join(", ")}`
  );
}
