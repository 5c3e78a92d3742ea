/** Patterns for the lines that an API server logs when its watches or its store have problems. */
const PATTERNS = {
  "watch cache terminated its watchers": /Terminating all watchers from cacher/,
  "watch cache refilled": /unexpected ListAndWatch error|watch of .* (?:ended|closed) with/,
  "watch of the store broke": /watch chan error/,
  "too old resource version": /too old resource version|required revision has been compacted/,
  "cache inconsistent": /Cache consistency check failed/,
  "cache check not possible": /Cache consistency check error/,
  "fell back to pages": /does not support RangeStream/,
  "compaction failed": /compact failed/,
  "store returned etcdserver: …": /etcdserver: /,
  "store not reached": /connection refused|connection reset|transport is closing|error reading from server/,
  "timed out": /context deadline exceeded|Timeout: request did not complete/,
  // A request that ends after its timeout is logged with "panicked: false" and "panic-reason: <nil>".
  panic: /panic(?!ked: false|-reason: <nil>)|fatal error:/,
} as const;
/** A kind of line that is counted. */
export type LogKind = keyof typeof PATTERNS;

/** Counts the log lines of each kind. A line may match several kinds. */
export function logCounts(log: string): Readonly<Record<LogKind, number>> {
  const counts = Object.fromEntries(Object.keys(PATTERNS).map((kind) => [kind, 0])) as Record<LogKind, number>;
  for (const line of log.split("\n")) {
    for (const [kind, pattern] of Object.entries(PATTERNS) as [LogKind, RegExp][])
      if (pattern.test(line)) counts[kind]++;
  }
  return counts;
}

/** Returns the first lines of one kind, for use in a failure message. */
export function matchingLines(log: string, kind: LogKind, limit = 3): readonly string[] {
  return log
    .split("\n")
    .filter((line) => PATTERNS[kind].test(line))
    .slice(0, limit);
}
