import type { Command } from "commander";
import type { RestoreFetchFlags } from "../backup/restore-fetch-command.ts";
import { HIGHEST_REVISION_VARIABLE } from "../types/names.ts";
import { addSnapshotFlags, runJobCommand } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

type ParsedFlags = Omit<RestoreFetchFlags, "peerPort" | "pod"> & { readonly peerPort: string; readonly pod?: string };

/**
 * Adds `kvorum-operator restore-fetch`, which restores a snapshot to the volume of a new cluster's first member, called
 * the seed. With `--replace`, the restored data is activated later by a permit, which is the operator's signed
 * permission for a pod to start a member.
 */
export function addRestoreFetchCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("restore-fetch")
    .description("restore a stored snapshot to the volume of a new cluster's first member");
  addSnapshotFlags(command)
    .requiredOption("--data-dir <dir>", "mount path of the member's volume")
    .requiredOption("--cluster-uid <uid>", "UID of the target EtcdCluster")
    .requiredOption("--seed-pod <name>", "pod that owns the volume; the command does nothing in any other pod")
    .requiredOption("--peer-host-suffix <suffix>", "suffix that follows the pod name in a member's host name")
    .option("--sha256 <hex>", "expected SHA-256 checksum of the snapshot")
    .option("--replace", "restore next to the existing data; a later permit activates the restored data")
    .option("--bump-revision", "start far above the snapshot's revision, as --replace does")
    .option("--pod <name>", "name of this pod (default: POD_NAME)")
    .option("--peer-port <port>", "port of the member's peer URL", "2380")
    .action(async (flags: ParsedFlags) => {
      const pod = flags.pod ?? process.env["POD_NAME"] ?? "";
      if (pod === "") command.error("error: --pod or POD_NAME is required");
      const highestObservedRevision = Number(process.env[HIGHEST_REVISION_VARIABLE] ?? 0);
      if (!Number.isSafeInteger(highestObservedRevision))
        command.error(`error: ${HIGHEST_REVISION_VARIABLE} must be a revision number`);
      const { restoreFetchInPod } = await import("../backup/restore-fetch-command.ts");
      await runJobCommand(
        restoreFetchInPod,
        { ...flags, pod, highestObservedRevision, peerPort: Number(flags.peerPort) },
        terminal,
      );
    });
}
