/**
 * The points between two steps at which tests can kill, fail or pause the operator, each with a description of the
 * state at that point. An operator that is killed at any of them must reach the same final state after a restart.
 *
 * The keys are the names that KVORUM_FAILPOINTS accepts. In these names, a claim is a PVC. The seed is the first member
 * of a new cluster. An `after-grant-*` point follows the issuing of a permit, which is the operator's signed permission
 * for a pod to start a member on its volume.
 */
export const FAILPOINTS = {
  "after-add-finalizer": "the EtcdCluster has its finalizer, but none of its objects exist",
  "after-apply-object": "one of the cluster's objects is applied",
  "after-write-operation": "the step is recorded in status.operation, but has not started",
  "after-scale-stateful-set": "the StatefulSet has its new number of replicas",
  "after-delete-stateful-set": "the StatefulSet is deleted, and its pods still run",
  "after-back-up-survivor": "a survivor's EtcdBackup exists, but no pod is stopped",
  "after-begin-replacement": "status.seeding is written, but the pods still run with the old data",
  "after-choose-source": "status.seeding names the snapshot and the volume that receives it",
  "after-promote-volume": "a standby's pod has begun to build the new cluster beside its data",
  "after-forget-seed": "the unused permit of a canceled failover is removed from the status",
  "after-abandon-replacement": "an in-place restore is aborted, and the cluster uses its old data again",
  "after-end-replacement": "the cluster serves the restored data, and the old data is deleted",
  "after-create-seed-claim": "the first member's PVC is created, but not restored yet",
  "after-create-restore-job": "the Job that restores the first member's volume exists",
  "after-mark-filled": "the PVC is marked as restored",
  "after-delete-restore-job": "the deletion of the restore Job is requested",
  "after-grant-adopt": "a retained member has its permit, but its PVC is not adopted yet",
  "after-take-claim": "a retained PVC is adopted",
  "after-mark-claim": "a PVC is marked as kept or as replaced, or has the partner's role",
  "after-latch-seed": "status.seeding.permit is written, but the seed has no permit yet",
  "after-grant-seed": "the seed has its permit",
  "after-latch-seed-started": "status.seeding.permit.started is written",
  "after-latch-cluster": "status.clusterID is written",
  "after-add-learner": "the learner is added, but its pod has no permit yet",
  "after-grant-join": "the pod has its permit to join",
  "after-promote": "the learner is promoted, but the status is not updated",
  "after-move-leader": "leadership is transferred, and the old leader is still a member",
  "after-remove-member": "the member is removed, but its pod and PVC still exist",
  "after-switchover": "the standby has become the primary",
  "after-reset-peer-url": "a member has its usual peer URL again, at the end of a takeover",
  "after-start-replace": "the replacement member is a learner",
  "after-finish-replace": "the replacement member votes in place of the member that lost its disk",
  "after-correct-users": "the users of restored data are corrected, but the member still refuses its clients",
  "after-request-admission": "the restored member serves its clients, but the status is not updated",
  "after-enable-auth": "authentication is enabled, but the status is not updated",
  "after-disable-auth": "authentication is disabled, but the status is not updated",
  "after-verify-data": "a member has begun to verify its data",
  "after-defragment": "a member's defragmentation has started",
  "after-disarm-corrupt": "a former member's CORRUPT alarm is disarmed",
  "after-disarm-no-space": "the NOSPACE alarm is disarmed",
  "after-delete-pod": "the pod's deletion is requested",
  "after-delete-claim": "the PVC's deletion is requested",
  "after-final-backup": "the final backup of a deleted cluster is requested",
  "before-remove-finalizer": "a deleted cluster is cleaned up, but still has its finalizer",
  "after-create-backup": "a schedule has created its EtcdBackup, but its status is not updated",
  "after-create-backup-job": "a backup's Job exists, but the backup's status is not updated",
  "after-record-backup": "the backup's result is in its status",
  "before-delete-backup": "an old backup is selected for deletion",
  "after-create-find-job": "the Job that finds the backup for a restore exists",
  "after-create-check-job": "the Job that verifies a backup before an in-place restore exists",
  "after-create-restored-cluster": "a restore's EtcdCluster exists, but the restore's status is not updated",
  "after-latch-user": "an EtcdUser's status names its user, which does not exist yet",
  "after-change-user": "the user and role match the spec, but the EtcdUser has no Secret yet",
  "after-write-user-secret": "an EtcdUser's Secret exists, but its status is not updated",
  "after-delete-user": "the user and role are deleted, but the EtcdUser still exists",
} as const satisfies Readonly<Record<string, string>>;

/** The name of a failpoint. */
export type FailpointName = keyof typeof FAILPOINTS;
