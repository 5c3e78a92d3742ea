import type { Command } from "commander";
import { bucketKey, PRIVATE_BUCKET, PRIVATE_ROWS } from "../../storage/backend/buckets.ts";
import { requireFlags } from "./cobra-arguments.ts";
import { CommandError, explainError } from "../command-error.ts";
import { subcommand } from "../command-line.ts";
import { lockWaitMs } from "./lock-wait.ts";
import { withStoppedMember } from "./stopped-member.ts";
import { toolLog } from "../io/tool-log.ts";

/** Adds `etcdutl defrag`, which frees the disk space of deleted data in a stopped member's data directory. */
export function addDefragCommand(program: Command): void {
  subcommand(program, "defrag")
    .description("free the disk space of deleted data in a stopped member's data directory")
    .option("--data-dir <dir>", "the data directory of a stopped member (required)")
    .addHelpText(
      "after",
      `
The command compacts the store in place, and reduces the size that counts toward the quota to the size of the remaining
data. Keys, revisions and hashes do not change. To defragment a running member, use 'etcdctl defrag'.`,
    )
    .action(async (flags: { readonly dataDir?: string }, command: Command) => {
      const { dataDir } = requireFlags(flags, { dataDir: "data-dir" });
      const waitMs = lockWaitMs(command);
      try {
        await defragment(dataDir, waitMs);
      } catch (error) {
        const explained = explainError(error);
        if (explained === undefined) throw error;
        const line = `Failed to defragment etcd data[${dataDir}] (${explained.line})`;
        throw new CommandError(line, explained.exitCode, { cause: error });
      }
    });
}

async function defragment(dataDir: string, waitMs: number): Promise<void> {
  const advice = 'stop the member, or defragment it online with "etcdctl defrag"';
  await withStoppedMember(dataDir, { waitMs, advice }, async ({ folder, store }) => {
    const startMs = performance.now();
    const sizeBefore = await store.sizeOnDisk();
    toolLog("info", "defragmenting", { path: folder.member, "current-db-size-bytes": sizeBefore });
    // Delete the stored database size, so that the next start recomputes it from the remaining rows.
    await store.write([{ key: bucketKey(PRIVATE_BUCKET, PRIVATE_ROWS.dbSize), value: undefined }], { sync: true });
    await store.compact();
    const sizeAfter = await store.sizeOnDisk();
    toolLog("info", "finished defragmenting directory", {
      path: folder.member,
      "current-db-size-bytes-diff": sizeAfter - sizeBefore,
      "current-db-size-bytes": sizeAfter,
      took: `${(performance.now() - startMs).toFixed(1)}ms`,
    });
  });
}
