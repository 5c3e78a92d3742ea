import type { Mutant } from "../mutant.ts";

/** Bugs in the entries that are written in pieces. */
export const PIECE_MUTANTS: readonly Mutant[] = [
  {
    name: "pieces-kept-at-start",
    rule: "A start discards the pieces of an unfinished revision.",
    file: "server/member/data-dir/store/load-store.ts",
    find: "await discardUnfinishedRevision(store)",
    replace: "undefined",
    tests: "test/simulation/server/member/pieces.test.ts",
  },
  {
    name: "pieces-in-snapshot",
    rule: "A snapshot holds no piece of an unfinished revision.",
    file: "server/member/tasks/snapshots/record-rows.ts",
    find: "recordRange(0, options.lastRevision)",
    replace: "recordRange(0, options.lastRevision + 1)",
    tests: "test/simulation/server/member/pieces.test.ts",
  },
  {
    name: "pieces-from-buffer",
    rule: "A watcher reads a revision that was written in pieces from the store.",
    file: "server/member/tasks/store/catch-up-pass.ts",
    find: "from <= piecedRevision && ",
    replace: "false && ",
    tests: "test/simulation/server/member/pieces.test.ts",
  },
  {
    name: "pieces-keep-leases",
    rule: "The keys of every piece get their leases.",
    file: "server/state/mvcc/write-txn.ts",
    find: "leases.get(version.sub) ?? 0n",
    replace: "0n",
    tests: "test/unit/server/state/apply/determinism.test.ts",
  },
  {
    name: "range-sees-later-changes",
    rule: "A range in a transaction sees only the changes before it.",
    file: "server/state/mvcc/partial-revision.ts",
    find: "sub < this.#changeCount",
    replace: "sub <= this.#changeCount",
    tests: "test/unit/server/state/apply/determinism.test.ts",
  },
  {
    name: "fragments-interleaved",
    rule: "No other watcher's response follows a fragment.",
    file: "server/api/services/watch/watch-queue.ts",
    find: "if (!this.#sender.isWithinRevision) return;",
    replace: "return;",
    tests: "test/unit/server/api/services/watch/watch-stream.test.ts",
  },
];
