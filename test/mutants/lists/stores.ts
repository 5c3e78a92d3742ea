import type { Mutant } from "../mutant.ts";

/** Bugs in the saved index, and in the reads of a damaged store. */
export const STORE_MUTANTS: readonly Mutant[] = [
  {
    name: "save-index-in-resumed-compaction",
    rule: "The index is not saved while an interrupted compaction has deleted only some of its rows.",
    file: "server/replica/store/index-saver.ts",
    find: "job.isResumed || ",
    replace: "",
    tests: "test/unit/replica/store/index-saver.test.ts",
  },
  {
    name: "skip-events-around-damage",
    rule: "A watcher that pauses while it reads around damage continues at its next event.",
    file: "server/replica/store/catch-up-pass.ts",
    find: "      if (!this.#reading.has(watcher)) continue;\n",
    replace: "",
    tests: "test/unit/replica/store/watchers.test.ts",
  },
  {
    name: "repair-keeps-configuration",
    rule: "A snapshot that repairs a member also replaces the membership changes that it skips.",
    file: "server/consensus/ready-loop.ts",
    find: ", () => raft.skipToConfiguration(snapshot.metadata.confState)",
    replace: "",
    tests: "test/simulation/cluster/snapshot-repair.test.ts",
  },
  {
    name: "trust-peer-record",
    rule: "A peer's record must match the key index.",
    file: "server/replica/store/record-source.ts",
    find: " || !matchesIndex(mvcc.index, revision, record)",
    replace: "",
    tests: "test/unit/replica/store/record-source.test.ts",
  },
  {
    name: "trust-peer-checksum",
    rule: "A peer's record must have the checksum that the store knows.",
    file: "server/replica/store/record-source.ts",
    find: "expectedCrc !== undefined && crc32c(record) !== expectedCrc",
    replace: "false",
    tests: "test/unit/replica/store/record-source.test.ts",
  },
  {
    name: "trust-disconnected-peer",
    rule: "Only a connected peer is asked for a record.",
    file: "server/replica/store/record-source.ts",
    find: " || activeSinceMs === undefined",
    replace: "",
    tests: "test/unit/replica/store/record-source.test.ts",
  },
  {
    name: "snapshot-from-compacted-index",
    rule: "A snapshot takes no records from an index that a compaction has changed.",
    file: "server/replica/snapshots/record-rows.ts",
    find: "        if (!isIndexUnchanged()) throw error;\n",
    replace: "",
    tests: "test/unit/replica/snapshots/snapshot-source.test.ts",
  },
  {
    name: "salvage-deleted-user",
    rule: "A salvage does not bring back a deleted user.",
    file: "server/host/leveldb/rewritten-tables.ts",
    find: "authRevisionOf(authRevisionRow) > authRevision",
    replace: "false",
    tests: "test/unit/host/leveldb/rewritten-tables.test.ts",
  },
];
