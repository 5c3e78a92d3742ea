import type { LabeledValue } from "../../lib/ports/metrics.ts";

/**
 * The maximum number of distinct versions for each kind of call. A client can report any version, and each version
 * becomes a permanent time series. Further versions are counted as "other".
 */
const MAX_VERSIONS = 64;
const MAX_VERSION_LENGTH = 64;
const OTHER = "other";
const UNKNOWN = "unknown";

/** Counts calls by client version. */
export class ClientVersions {
  readonly #calls = { unary: new Map<string, number>(), stream: new Map<string, number>() };

  onCall(kind: "unary" | "stream", version: string = UNKNOWN): void {
    const calls = this.#calls[kind];
    const count = calls.get(version);
    if (count !== undefined) calls.set(version, count + 1);
    else if (calls.size < MAX_VERSIONS && version.length <= MAX_VERSION_LENGTH) calls.set(version, 1);
    else calls.set(OTHER, (calls.get(OTHER) ?? 0) + 1);
  }

  get values(): readonly LabeledValue[] {
    return (["unary", "stream"] as const).flatMap((type) =>
      Array.from(this.#calls[type], ([version, value]) => ({ labels: { client_api_version: version, type }, value })),
    );
  }
}
