import type { TestContext } from "vitest";
import { findText, flipBit } from "../storage/damaged-files.ts";
import { waitUntil } from "../time/wait-until.ts";
import { Cluster } from "./cluster.ts";
import { agreedLeader } from "./leadership.ts";
import { serverBinary, type ServerBinary } from "./server-binary.ts";

export interface DamagedClusterOptions {
  /** For each of the first members, the number of the key whose value it has lost. */
  readonly damagedKeys: readonly number[];
  /** Whether the values are in LevelDB's tables, and not in value files. */
  readonly isInTable?: boolean;
  /** The server of the third member. */
  readonly third?: ServerBinary;
}

const KEYS = 3;
/** The keys between two of the others, so that each of those has a block of a table to itself. */
const FILLERS = 10;

/** Returns the value of the key `k/NUMBER` in a damaged cluster. */
export function valueOf(keyNumber: number): string {
  return `value ${String(keyNumber)}`.padEnd(4000, ".");
}

/** Starts three members with the keys `k/0` to `k/2`. Resolves when each damaged member has reported its damage. */
export async function damagedCluster(
  { onTestFinished }: TestContext,
  { damagedKeys, isInTable = false, third }: DamagedClusterOptions,
): Promise<Cluster> {
  const binary = serverBinary("kvorum");
  const flags = ["--snapshot-count=100", "--snapshot-catchup-entries=50", ...(isInTable ? ["--value-files=off"] : [])];
  const cluster = await Cluster.create({ binary, size: 3, flags, firstBinaries: [binary, binary, third ?? binary] });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  const { client } = cluster.member(2);
  for (let number = 0; number <= KEYS; number++) {
    for (let count = 0; count < (isInTable ? FILLERS : 0); count++) await client.put("filler", valueOf(-1), 30_000);
    if (number < KEYS) await client.put(`k/${String(number)}`, valueOf(number), 30_000);
  }
  await Promise.all(cluster.members.map((member) => member.client.range({ key: Buffer.from("k/0") }, 30_000)));
  // A restart empties the caches.
  await Promise.all(cluster.members.map((member) => member.stop()));
  await cluster.start();
  await agreedLeader(cluster.members);
  const suffix = isInTable ? ".ldb" : ".val";
  await Promise.all(
    damagedKeys.map(async (number, index) => {
      const [member, text] = [cluster.member(index), `value ${String(number)}`];
      await waitUntil("the value is in its file", () => findText(member.dataDir, suffix, text));
      flipBit(member.dataDir, suffix, text);
      await member.logged("found damaged data");
    }),
  );
  return cluster;
}
