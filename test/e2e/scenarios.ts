import type { Scenario } from "./harness/scenario.ts";
import { apiServerDown } from "./scenarios/api-server-down.ts";
import { applications } from "./scenarios/applications.ts";
import { autoscale } from "./scenarios/autoscale.ts";
import { backUpAndRestore } from "./scenarios/back-up-and-restore.ts";
import { backUpToAzure } from "./scenarios/back-up-to-azure.ts";
import { badImage } from "./scenarios/bad-image.ts";
import { providedCertificates } from "./scenarios/provided-certificates.ts";
import { rotateCA } from "./scenarios/rotate-ca.ts";
import { changeRelease } from "./scenarios/change-release.ts";
import { createThree } from "./scenarios/create-three.ts";
import { deleteByMistake } from "./scenarios/delete-by-mistake.ts";
import { deleteAllPods } from "./scenarios/delete-all-pods.ts";
import { deleteCluster } from "./scenarios/delete-cluster.ts";
import { deletePod } from "./scenarios/delete-pod.ts";
import { evictOneOfTwo } from "./scenarios/evict-one-of-two.ts";
import { followRunbooks } from "./scenarios/follow-runbooks.ts";
import { foreignObjects } from "./scenarios/foreign-objects.ts";
import { forbidParallelBackups } from "./scenarios/forbid-parallel-backups.ts";
import { healArchive } from "./scenarios/heal-archive.ts";
import { hibernateAndResume } from "./scenarios/hibernate-and-resume.ts";
import { issuer } from "./scenarios/issuer.ts";
import { keepLast } from "./scenarios/keep-last.ts";
import { killedDuringBackup } from "./scenarios/killed-during-backup.ts";
import { leaderLeaves } from "./scenarios/leader-leaves.ts";
import { loseDisk } from "./scenarios/lose-disk.ts";
import { growVolumes, recoverFromNoSpace, steadyOverwrites } from "./scenarios/manage-space.ts";
import { noSpace } from "./scenarios/no-space.ts";
import { oneToSeven } from "./scenarios/one-to-seven.ts";
import {
  killedWhileReplacing,
  killedWhileRolling,
  killedWhileScalingDown,
  killedWhileScalingUp,
} from "./scenarios/operator-killed.ts";
import { otherTools } from "./scenarios/other-tools.ts";
import { ownNamespaces } from "./scenarios/own-namespaces.ts";
import { pause } from "./scenarios/pause.ts";
import { pointInTime } from "./scenarios/point-in-time.ts";
import { importEtcd, importOverAutoTls, importOverTls } from "./scenarios/import-etcd.ts";
import { rehearseRestores } from "./scenarios/rehearse-restores.ts";
import { tlsTakeovers } from "./scenarios/take-over-tls-etcd.ts";
import { takeovers } from "./scenarios/take-over-etcd.ts";
import { recoverWithCrashedMembers } from "./scenarios/recover-with-crashed-members.ts";
import { refusedRestart, unexpandedVolume } from "./scenarios/refuse-early.ts";
import { refusedSize } from "./scenarios/refused-size.ts";
import { renewVolumes, revertRenewal } from "./scenarios/renew-volumes.ts";
import { restoreInPlace } from "./scenarios/restore-in-place.ts";
import { rollOut } from "./scenarios/roll-out.ts";
import { scaleUnderLoad } from "./scenarios/scale-under-load.ts";
import { shrinkBehindService } from "./scenarios/shrink-behind-service.ts";
import { sharedNamespace } from "./scenarios/shared-namespace.ts";
import { sizesTwoZeroEight } from "./scenarios/sizes-two-zero-eight.ts";
import { targetChangedMidway } from "./scenarios/target-changed-midway.ts";
import { tenants } from "./scenarios/tenants.ts";
import { loseTheQuorum } from "./scenarios/lose-the-quorum.ts";
import { platformRules } from "./scenarios/platform-rules.ts";
import { podQuota } from "./scenarios/pod-quota.ts";
import { noPodStarts } from "./scenarios/no-pod-starts.ts";
import { turnAuthenticationOn } from "./scenarios/turn-authentication-on.ts";
import { turnTlsOn } from "./scenarios/turn-tls-on.ts";
import { changeWithPlugin, inspectWithPlugin } from "./scenarios/use-plugin.ts";
import { upgradeAndRollBack } from "./scenarios/upgrade-and-roll-back.ts";
import { users } from "./scenarios/users.ts";

/** The scenarios that `npm run test:e2e` runs. They cover the operator's core functions. */
export const MAIN_SCENARIOS: readonly Scenario[] = [createThree, scaleUnderLoad, deletePod, loseDisk, backUpAndRestore];

/** The scenarios that `npm run verify` runs. */
export const ALL_SCENARIOS: readonly Scenario[] = [
  createThree,
  scaleUnderLoad,
  oneToSeven,
  targetChangedMidway,
  leaderLeaves,
  sizesTwoZeroEight,
  hibernateAndResume,
  killedWhileScalingUp,
  killedWhileScalingDown,
  killedWhileReplacing,
  killedWhileRolling,
  deletePod,
  loseDisk,
  loseTheQuorum,
  recoverWithCrashedMembers,
  deleteAllPods,
  rollOut,
  changeRelease,
  upgradeAndRollBack,
  badImage,
  forbidParallelBackups,
  deleteCluster,
  deleteByMistake,
  pause,
  refusedSize,
  unexpandedVolume,
  refusedRestart,
  foreignObjects,
  followRunbooks,
  noSpace,
  steadyOverwrites,
  recoverFromNoSpace,
  growVolumes,
  renewVolumes,
  revertRenewal,
  autoscale,
  inspectWithPlugin,
  changeWithPlugin,
  evictOneOfTwo,
  noPodStarts,
  podQuota,
  turnAuthenticationOn,
  turnTlsOn,
  rotateCA,
  issuer,
  providedCertificates,
  users,
  tenants,
  applications,
  ownNamespaces,
  backUpAndRestore,
  backUpToAzure,
  sharedNamespace,
  platformRules,
  keepLast,
  killedDuringBackup,
  apiServerDown,
  restoreInPlace,
  pointInTime,
  healArchive,
  rehearseRestores,
  importEtcd,
  importOverTls,
  importOverAutoTls,
  ...takeovers,
  ...tlsTakeovers,
  otherTools,
  shrinkBehindService,
];
