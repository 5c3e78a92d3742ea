import type { Command } from "commander";
import { backupKind } from "../../kube/kvorum-kinds.ts";
import { BACKUP_NAME_MAX, type EtcdBackup, type EtcdBackupStatus } from "../../types/backup/etcd-backup.ts";
import { DAMAGED_SOURCE_NOTE } from "../../types/backup/manifest.ts";
import type { MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import { findCondition } from "../../types/condition.ts";
import { jobProgressText } from "../../types/jobs/job-progress.ts";
import { API_VERSION } from "../../types/kind.ts";
import { addChangeFlags, makeChange, timestampedName, type ChangeFlags } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { WAITING_FOR_OPERATOR, type Progress } from "../follow.ts";
import type { Stage } from "../progress-printer.ts";
import type { OpenSession } from "../session.ts";
import { warnIfStale } from "../status/stale-status.ts";
import { formatBytes } from "../../../server/lib/base/format-bytes.ts";

interface Flags extends ChangeFlags {
  readonly store?: string;
  readonly name?: string;
}

/** Registers `kubectl kvorum backup CLUSTER`. */
export function addBackup(program: Command, open: OpenSession): void {
  const command = program
    .command("backup")
    .description("take a backup, and wait until it is verified")
    .argument("<cluster>")
    .option("--store <name>", STORE_HELP)
    .option("--name <name>", "the name of the EtcdBackup (default: the cluster's name and the time)");
  addChangeFlags(command).action(async (cluster: string, flags: Flags) => {
    const session = await open();
    const stored = await session.cluster(cluster);
    await warnIfStale(session, stored);
    const damage = findCondition(stored.status?.conditions, "DataDamaged");
    if (damage) session.printNote(`warning: ${damage.message}`);
    const metadata = session.key(flags.name ?? timestampedName(cluster, BACKUP_NAME_MAX));
    const spec = {
      clusterRef: { name: cluster },
      storeRef: { name: await chooseStore(session, cluster, flags.store) },
    };
    const object = { apiVersion: API_VERSION, kind: backupKind.kind, metadata, spec };
    await makeChange(session, flags, {
      cluster: stored,
      writes: [{ kind: backupKind, object }],
      progress: async () => backupProgress(await session.client.get(backupKind, metadata), stored.status?.members),
    });
  });
}

/** Returns the progress of an EtcdBackup. The result has a warning if its source is a damaged one of `members`. */
export function backupProgress({ status = {} }: EtcdBackup, members: readonly MemberStatus[] = []): Progress {
  const { phase, message = "", revision = 0, sizeBytes = 0, uri = "", member } = status;
  if (phase === undefined) return WAITING_FOR_OPERATOR;
  if (phase === "Failed") return { state: "Failed", message: `the backup failed: ${message}` };
  if (phase !== "Verified") return { state: "Running", message: `${phase}: ${message}`, stage: backupStage(status) };
  const verified = `verified revision ${String(revision)}, ${formatBytes(sizeBytes)}, at ${uri}`;
  const isSourceDamaged = members.some(({ name, damage }) => name === member && damage);
  return { state: "Done", message: isSourceDamaged ? `${verified}. ${DAMAGED_SOURCE_NOTE}` : verified };
}

function backupStage({ phase, progress, conditions }: EtcdBackupStatus): Stage {
  const [complete, failed] = [findCondition(conditions, "Complete"), findCondition(conditions, "Failed")];
  const isHeldUp = phase === "Pending" ? complete?.reason !== "Starting" : failed?.reason !== "NotFailed";
  return {
    phase: "Backing up: storing a snapshot, and reading it back",
    detail: progress && jobProgressText(progress),
    obstacle: isHeldUp ? complete?.message : undefined,
  };
}
