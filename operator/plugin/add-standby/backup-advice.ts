import { isFault } from "../../kube/kube-error.ts";
import { backupScheduleKind, backupStoreKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { NamedSite } from "../standby/partner-site.ts";

/** Says what the standby's site still needs, so that backups continue after a switchover or a failover. */
export async function backupAdvice(primary: NamedSite, standby: NamedSite): Promise<string> {
  const { name, session } = standby;
  const [original = [], own] = await Promise.all([primary, standby].map(activeSchedules));
  if (!own) return `Backups belong to one site: check that an EtcdBackupSchedule backs up ${name}.`;
  const missing = (["archive", "rehearsal"] as const).filter(
    (field) => original.some(({ spec }) => spec[field]) && !own.some(({ spec }) => spec[field]),
  );
  if (own.length > 0) {
    const gap = missing.length > 0 ? `, but it lacks the ${missing.join(" and the ")} that ${primary.name} has` : "";
    return `The EtcdBackupSchedule ${own.map(({ metadata }) => metadata.name).join(", ")} backs up ${name}${gap}.`;
  }
  const stores = await session.list(backupStoreKind).catch(ignoreUnreadable);
  const needs = stores?.length
    ? "an EtcdBackupSchedule"
    : "an EtcdBackupStore with its Secrets, and an EtcdBackupSchedule";
  const models = original.map(
    ({ metadata, spec }) => `${metadata.name} ("${spec.schedule}", store ${spec.storeRef.name})`,
  );
  const extras = missing.length > 0 ? `, with its ${missing.join(" and ")}` : "";
  const model = models.length > 0 ? ` like ${models.join(" and ")} of ${primary.name}${extras}` : "";
  return `${name} has no backups yet. Its site needs ${needs}${model}: see docs/operator/backup.md.`;
}

async function activeSchedules({ session, name }: NamedSite): Promise<readonly EtcdBackupSchedule[] | undefined> {
  const schedules = await session.list(backupScheduleKind).catch(ignoreUnreadable);
  return schedules?.filter(({ spec }) => spec.clusterRef.name === name && !spec.suspend);
}

/** In a dry run, the other Kubernetes may lack the CRDs. */
function ignoreUnreadable(error: unknown): undefined {
  if (!isFault(error, "Forbidden", "NotFound")) throw error;
}
