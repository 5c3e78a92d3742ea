import type { Mutant } from "../mutant.ts";

const INDEX_SAVER = "server/member/tasks/store/index-saver.ts";
const INDEX_SAVER_TESTS = "test/unit/server/member/tasks/store/index-saver.test.ts";

/** Bugs that disable a guard of the data, or of the access to it. */
export const GUARD_MUTANTS: readonly Mutant[] = [
  {
    name: "guard-plaintext-on-tls-port",
    rule: "An I/O thread admits no plaintext on a port that has only TLS URLs.",
    file: "server/process/io-threads/io-thread-worker.ts",
    find: "tls: new ConnectionSetup(handlers, tls, false)",
    replace: "tls: new ConnectionSetup(handlers, tls, true)",
    tests: "test/unit/server/process/io-threads/io-thread-worker.test.ts",
  },
  {
    name: "guard-promote-after-failure",
    rule: "A member whose log cannot be applied to its end is not promoted.",
    file: "server/member/data-dir/restore/promote-member.ts",
    find: "      if (problem) throw problem;\n",
    replace: "",
    tests: "test/unit/server/member/data-dir/restore/promote-member.test.ts",
  },
  {
    name: "guard-save-across-compaction",
    rule: "A save of the index is abandoned when a compaction begins to drop versions.",
    file: INDEX_SAVER,
    find: " || machine.mvcc.cleanedRevision !== cleanedRevision",
    replace: "",
    tests: INDEX_SAVER_TESTS,
  },
  {
    name: "guard-save-in-compaction",
    rule: "No save of the index begins while a compaction is dropping versions.",
    file: INDEX_SAVER,
    find: " || job.revision === cleanedRevision",
    replace: "",
    tests: INDEX_SAVER_TESTS,
  },
  {
    name: "guard-append-after-compaction",
    rule: "A saved index is not extended after a compaction has passed its revision.",
    file: INDEX_SAVER,
    find: "    current.cleanedRevision <= head.revision &&\n",
    replace: "",
    tests: INDEX_SAVER_TESTS,
  },
  {
    name: "guard-retain-by-other-volume",
    rule: "The free space on the WAL's own volume limits the retained segments.",
    file: "server/member/assembly/state-components.ts",
    find: "freeBytes(folder.wal)",
    replace: "freeBytes(folder.root)",
    tests: "test/simulation/server/member/absent-member.test.ts",
  },
  {
    name: "guard-report-unsynced-index",
    rule: "A member reports no applied entry that a power failure could take from its log.",
    file: "server/consensus/driver/safeguards/older-copy-guard.ts",
    find: "raft.stableIndex, ",
    replace: "",
    tests: "test/unit/server/consensus/driver/safeguards/older-copy-guard.test.ts",
  },
  {
    name: "guard-second-primary",
    rule: "No decision makes a site a second primary.",
    file: "operator/plan/cluster/partner/second-primary.ts",
    find: "if (reason === undefined) return decision;",
    replace: "if (true) return decision;",
    tests: "test/unit/operator/plan/cluster/partner/second-primary.test.ts",
  },
];
