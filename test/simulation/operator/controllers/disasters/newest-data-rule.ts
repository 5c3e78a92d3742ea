import { BrokenRule } from "./broken-rule.ts";
import { acknowledged } from "./volume-log.ts";

/**
 * Checks that a recovery through a store continues with every write that it has read, or that an intact volume has. If a person
 * insists on an older member, the ones that the request gives up must have those writes.
 */
export function checkNewestData({ site, recovery, isPromoted, source, formerVolumes }, snapshots) {
  if (!recovery || isPromoted) return;
  const { endpoint, logTrouble, backupName } = source.manifest;
  if (logTrouble && !endpoint.endsWith(`data-${recovery.member}`))
    throw new BrokenRule("partial source", `${site} continues from ${backupName}, which no person has named`);
  const attempt = attemptOf(source);
  const read = [...snapshots.values()].filter((each) => attemptOf(each) === attempt && !each.manifest.logTrouble);
  const givenUp = formerVolumes.filter(({ pod }) => recovery.insteadOf?.split(",").includes(pod));
  const accounted = new Set([source, ...givenUp].flatMap(acknowledged));
  const readable = formerVolumes.filter(isIntact);
  // The logs of two histories cannot be compared.
  for (const { manifest, pod, history } of [...read, ...readable].filter(({ raft }) => raft === source.raft)) {
    const missing = acknowledged({ history }).filter((write) => !accounted.has(write));
    if (missing.length === 0) continue;
    const choice = `${site} continues from revision ${source.revision}`;
    throw new BrokenRule(
      "newest data",
      `${choice}, although ${manifest?.backupName ?? pod} has the writes ${missing.join()}`,
    );
  }
}

function isIntact({ isUnreadable, tornWrites }) {
  return !isUnreadable && tornWrites === undefined;
}

function attemptOf({ manifest }) {
  return /-recovery-([0-9a-f]+)-/.exec(manifest.backupName)?.[1];
}
