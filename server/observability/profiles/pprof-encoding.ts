import type { Runtime } from "node:inspector";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { Function as PprofFunction, Location, Profile, Sample, StringTable } from "pprof-format";

/** A function in one of V8's call trees, with what the function itself has used when called along this path. */
export interface CallNode {
  readonly callFrame: Pick<Runtime.CallFrame, "functionName" | "url" | "lineNumber">;
  readonly amount: number;
  readonly children: readonly CallNode[];
}

/** What a profile measures. `period` is the amount between two samples. */
export interface Measure {
  readonly type: string;
  readonly unit: string;
  readonly period: number;
  /** The type of the period, by which continuous profilers recognize Go's profiles. */
  readonly periodType: string;
  /** Whether each sample begins with the number of its periods. */
  readonly hasCounts: boolean;
}

/** Encodes call trees in pprof's format, which is a compressed protobuf message. It holds only names of the code. */
export async function encodePprof(roots: readonly CallNode[], measure: Measure, durationMs = 0): Promise<Uint8Array> {
  const stringTable = new StringTable();
  const valueType = { type: stringTable.dedup(measure.type), unit: stringTable.dedup(measure.unit) };
  const countTypes = measure.hasCounts
    ? [{ type: stringTable.dedup("samples"), unit: stringTable.dedup("count") }]
    : [];
  const profile = new Profile({
    stringTable,
    sampleType: [...countTypes, valueType],
    periodType: { ...valueType, type: stringTable.dedup(measure.periodType) },
    period: measure.period,
    timeNanos: BigInt(Math.round(Date.now() - durationMs)) * 1_000_000n,
    durationNanos: Math.round(durationMs * 1e6),
  });
  const idsByName = new Map<string, number>();
  const idOf = ({ functionName, url, lineNumber }: CallNode["callFrame"]): number => {
    const line = Math.max(0, lineNumber + 1);
    // pprof merges functions by name, and V8 names a method without its class. The line tells them apart.
    const name = `${functionName || "(anonymous)"}${url === "" ? "" : `:${line}`}`;
    const id = idsByName.get(name) ?? idsByName.size + 1;
    if (idsByName.has(name)) return id;
    idsByName.set(name, id);
    profile.function.push(new PprofFunction({ id, name: stringTable.dedup(name), filename: stringTable.dedup(url) }));
    profile.location.push(new Location({ id, line: [{ functionId: id, line }] }));
    return id;
  };
  const visit = ({ callFrame, amount, children }: CallNode, callers: readonly number[]): void => {
    const locationId = [idOf(callFrame), ...callers];
    const value = measure.hasCounts ? [amount / measure.period, amount] : [amount];
    if (amount > 0) profile.sample.push(new Sample({ locationId, value }));
    for (const child of children) visit(child, locationId);
  };
  for (const root of roots) visit(root, []);
  return promisify(gzip)(await profile.encodeAsync());
}

/** Lists the stacks of a heap profile as text, the largest first. */
export function heapText(roots: readonly CallNode[]): string {
  const stacks: { readonly amount: number; readonly lines: string }[] = [];
  const visit = (
    { callFrame: { functionName, url, lineNumber }, amount, children }: CallNode,
    callers: string,
  ): void => {
    const lines = `#\t${functionName || "(anonymous)"}${url === "" ? "" : `\t${url}:${lineNumber + 1}`}\n${callers}`;
    if (amount > 0) stacks.push({ amount, lines });
    for (const child of children) visit(child, lines);
  };
  for (const root of roots) visit(root, "");
  const total = stacks.reduce((sum, { amount }) => sum + amount, 0);
  const entries = stacks
    .toSorted((a, b) => b.amount - a.amount)
    .map(({ amount, lines }) => `${amount} bytes\n${lines}`);
  return [`heap profile: ${total} bytes in use\n`, ...entries].join("\n");
}
