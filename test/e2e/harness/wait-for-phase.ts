import type { EtcdBackupStatus } from "#/operator/types/backup/etcd-backup.ts";
import type { EtcdRestoreStatus } from "#/operator/types/restore/etcd-restore.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { TestCase } from "./test-case.ts";

const DEFAULT_TIMEOUT_MS = 240_000;

/** Waits until an EtcdBackup is verified. */
export function waitForVerifiedBackup(
  test: TestCase,
  name: string,
  limitMs = DEFAULT_TIMEOUT_MS,
): Promise<EtcdBackupStatus> {
  return waitForPhase<EtcdBackupStatus>(test, "etcdbackups", { name, phase: "Verified", limitMs });
}

/** Waits until an EtcdRestore is complete. */
export function waitForCompletedRestore(
  test: TestCase,
  name: string,
  limitMs = DEFAULT_TIMEOUT_MS,
): Promise<EtcdRestoreStatus> {
  return waitForPhase<EtcdRestoreStatus>(test, "etcdrestores", { name, phase: "Completed", limitMs });
}

/** Waits until an object has a phase. Throws at once if it fails instead. */
async function waitForPhase<Status extends EtcdBackupStatus | EtcdRestoreStatus>(
  test: TestCase,
  plural: string,
  { name, phase, limitMs }: { readonly name: string; readonly phase: Status["phase"]; readonly limitMs: number },
): Promise<Status> {
  const reached = await waitUntil(
    `${plural}/${name} is ${String(phase)}`,
    async () => {
      const status = (await test.objects.custom<{ readonly status?: Status }>(plural, name))?.status;
      return status?.phase === phase || status?.phase === "Failed" ? status : undefined;
    },
    { timeoutMs: limitMs, everyMs: 500 },
  );
  if (reached.phase !== phase) throw new Error(`${plural}/${name} failed: ${reached.message ?? ""}`);
  return reached;
}
