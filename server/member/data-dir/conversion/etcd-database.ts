import type { RecoveredState } from "../../../state/apply/state-loader.ts";
import { StateMachine } from "../../../state/apply/state-machine.ts";
import { runToCompletion } from "../../../lib/base/slices.ts";
import { MACHINE_OPTIONS } from "../stopped-member/entry-applier.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import { BboltReader } from "../../../storage/snapshot/bbolt-reader.ts";

/** What one of etcd's database files says about itself. Its records have not been read. */
export interface EtcdDatabase {
  readonly path: string;
  /** The size with free pages. */
  readonly sizeBytes: number;
  /** It changes whenever etcd opens the file or writes to it. */
  readonly fingerprint: string;
  readonly applied: RecoveredState;
  /** A state with only the members and the versions. */
  readonly machine: StateMachine;
  readonly hasRecords: boolean;
}

/** Reads the position, the members and the versions of a database. Throws a SnapshotError if they are damaged. */
export function readEtcdDatabase(disk: Disk, path: string): Promise<EtcdDatabase> {
  return withReader(disk, path, async (reader) => {
    const machine = new StateMachine(MACHINE_OPTIONS);
    const loader = machine.loader();
    for (const bucket of ["cluster", "members", "members_removed", "meta"] as const)
      for await (const rows of reader.rows(bucket))
        for (const [key, value] of rows) loader.loadBucketRow(bucket, key, value);
    const firstRecords = await reader.rows("key").next();
    return {
      path,
      sizeBytes: reader.databaseBytes,
      fingerprint: fingerprintOf(reader),
      applied: runToCompletion(loader.finish()),
      machine,
      hasRecords: firstRecords.done !== true && firstRecords.value.length > 0,
    };
  });
}

/** Returns the current `fingerprint` of a database file. */
export function readFingerprint(disk: Disk, path: string): Promise<string> {
  return withReader(disk, path, async (reader) => fingerprintOf(reader));
}

function fingerprintOf({ transaction, databaseBytes }: BboltReader): string {
  return `${String(transaction)}/${String(databaseBytes)}`;
}

async function withReader<T>(disk: Disk, path: string, read: (reader: BboltReader) => Promise<T>): Promise<T> {
  const file = await disk.open(path, "read");
  try {
    return await read(await BboltReader.open(file));
  } finally {
    await file.close();
  }
}
