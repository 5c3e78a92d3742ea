import { sampleLabels, sampleLines } from "../../types/metrics-text.ts";
import { printable } from "../../../server/cli/io/terminal-text.ts";

/** The metric that measures the usage of each limit. The usage of a rate is the growth of a counter. */
const USAGE_METRICS: Readonly<Record<string, string>> = {
  bytes: "kvorum_tenant_bytes",
  keys: "kvorum_tenant_keys",
  requestsPerSecond: "kvorum_tenant_requests_total",
  readBytesPerSecond: "kvorum_tenant_read_bytes_total",
  writeBytesPerSecond: "kvorum_tenant_written_bytes_total",
  watches: "kvorum_tenant_watches",
  leases: "kvorum_tenant_leases",
};

/** One limit of one prefix or user, as the members report it. */
export interface LimitUsage {
  readonly prefix: string | undefined;
  readonly user: string | undefined;
  /** The name of the limit's field, such as `bytes`. */
  readonly limit: string;
  readonly maximum: number;
  /** The highest usage on any member, because each member counts by itself. Undefined if a rate was not measured. */
  readonly used: number | undefined;
  /** The number of requests that the members have refused since they started. */
  readonly refused: number;
}

/** The members' metrics at one time, by pod name. */
export interface TimedScrapes {
  readonly texts: ReadonlyMap<string, string>;
  readonly atMs: number;
}

/** Lists the limits in the members' metrics, the most used first. Rates need an earlier scrape to compare with. */
export function limitUsage(latest: TimedScrapes, earlier: TimedScrapes | undefined): readonly LimitUsage[] {
  const seconds = (latest.atMs - (earlier?.atMs ?? 0)) / 1000;
  const rows = new Map<string, LimitUsage>();
  for (const [pod, text] of latest.texts) {
    for (const row of memberUsage(text, earlier?.texts.get(pod), seconds)) {
      const key = JSON.stringify([row.prefix, row.user, row.limit]);
      const other = rows.get(key);
      const busier = other && (other.used ?? -1) >= (row.used ?? -1) ? other : row;
      rows.set(key, { ...busier, refused: row.refused + (other?.refused ?? 0) });
    }
  }
  return [...rows.values()].toSorted((a, b) => rank(b) - rank(a));
}

/** A limit of 0 that nothing has run into comes last, so that it does not displace the tenants that are full. */
function rank(usage: LimitUsage): number {
  const { maximum, used = 0, refused } = usage;
  return maximum === 0 && used === 0 && refused === 0 ? -2 : (usedShare(usage) ?? -1);
}

/** Returns the share of a limit that is used. A limit of 0 is always exhausted. */
export function usedShare({ used, maximum }: LimitUsage): number | undefined {
  if (used === undefined) return undefined;
  return maximum === 0 ? 1 : used / maximum;
}

/** Selects the limits that apply to any key with the given prefix. A user's limit matches only the empty prefix. */
export function limitsOfPrefix(limits: readonly LimitUsage[], selected: string): readonly LimitUsage[] {
  const prefixes = new Set(limits.map(({ prefix }) => prefix));
  return limits.filter(({ prefix }) => {
    if (prefix === undefined) return selected === "";
    if (prefix.startsWith(selected) || selected.startsWith(prefix)) return true;
    // The shared limits of an eachUnder entry apply to the keys whose tenant has no limits of its own.
    if (!prefix.endsWith("*") || !selected.startsWith(prefix.slice(0, -1))) return false;
    const slash = selected.indexOf("/", prefix.length - 1);
    return slash < 0 || !prefixes.has(selected.slice(0, slash + 1));
  });
}

function memberUsage(text: string, earlierText: string | undefined, seconds: number): readonly LimitUsage[] {
  const samples = tenantSamples(text);
  const earlierSamples = earlierText === undefined ? undefined : tenantSamples(earlierText);
  const limits = [...samples.values()].filter(({ name }) => name === "kvorum_tenant_limit");
  return limits.map(({ labels: { prefix, user, limit = "" }, value: maximum }) => {
    const usageKey = sampleKey(USAGE_METRICS[limit] ?? "", { prefix, user });
    const value = samples.get(usageKey)?.value ?? 0;
    const rate = earlierSamples && Math.max(0, value - (earlierSamples.get(usageKey)?.value ?? 0)) / seconds;
    return {
      prefix: printableName(prefix),
      user: printableName(user),
      limit,
      maximum,
      used: limit.endsWith("PerSecond") ? rate : value,
      refused: samples.get(sampleKey("kvorum_tenant_refused_requests_total", { prefix, user, limit }))?.value ?? 0,
    };
  });
}

type Labels = Readonly<Record<string, string | undefined>>;

interface TenantSample {
  readonly name: string;
  readonly labels: Labels;
  readonly value: number;
}

function tenantSamples(text: string): ReadonlyMap<string, TenantSample> {
  const samples = sampleLines(text)
    .filter(({ name }) => name.startsWith("kvorum_tenant_"))
    .map((sample) => ({ name: sample.name, labels: sampleLabels(sample), value: sample.value }));
  return new Map(samples.map((sample) => [sampleKey(sample.name, sample.labels), sample]));
}

function sampleKey(name: string, { prefix, user, limit }: Labels): string {
  return JSON.stringify([name, prefix, user, limit]);
}

function printableName(name: string | undefined): string | undefined {
  return name === undefined ? undefined : printable(Buffer.from(name));
}
