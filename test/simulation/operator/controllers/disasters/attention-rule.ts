import { hasRepetition } from "#/test/simulation/operator/check-attention.ts";
import { pluginProblems } from "../plugin-problems.ts";
import { BrokenRule } from "./broken-rule.ts";
import { otherSite } from "./disaster-moves.ts";

/** These sites have an even size and no hosts, and a move may have made a backup or a restore fail. */
const UNRELATED = /^(EvenSize|NoPartnerHosts|NoPartnerPeers|BackupFailed|Store\w+|RestoreFailed|CopyKept)$/;
const QUARTER_HOUR_MS = 900_000;

/** Checks what the plugin says in a site that is at rest. It judges by the members, not by the conditions. */
export function checkAttention(simulation, moves, name) {
  if (!moves.cluster(name)?.spec.partner) return;
  const later = { objects: simulation.objects, clock: { nowMs: simulation.clock.nowMs + QUARTER_HOUR_MS } };
  const problems = pluginProblems(later, name);
  const broken = brokenRule(simulation, moves, name, problems);
  const lines = problems.map(({ severity, reason, message }) => `\n  ${severity} ${reason}: ${message}`);
  if (broken !== undefined) throw new BrokenRule("attention", `in ${name}, the plugin ${broken}:${lines.join("")}`);
}

function brokenRule(simulation, moves, name, problems) {
  const other = otherSite(name);
  const [worst] = problems.filter(({ reason }) => !UNRELATED.test(reason));
  const [own, rival] = [moves.primaryOf(name), moves.primaryOf(other)];
  if (hasRepetition(problems)) return "reports a problem twice";
  if (moves.visiblePrimary(name) && moves.visiblePrimary(other))
    return worst?.reason === "TwoPrimaries" ? undefined : "does not put the two primaries first";
  const hasReplacedRival = own && rival && moves.cluster(name).status.lastFailover?.formerClusterID === rival.clusterId;
  if (hasReplacedRival && !problems.some(({ reason }) => /^(OldPrimaryNotFenced|TwoPrimaries)$/.test(reason)))
    return "is silent about an old primary that still serves";
  const isPair = (own === undefined) !== (rival === undefined) && moves.isFollowing(own ? other : name, own ?? rival);
  if (!isPair || moves.isCut) return worst ? undefined : "is silent about a broken pair";
  return worst && isIntact(simulation, moves, own ?? rival) ? "reports a problem of a healthy pair" : undefined;
}

/** Checks whether both sites run all their members in this cluster, and no person has asked for a change. */
function isIntact({ members, environment, objects }, moves, raft) {
  const isComplete = (site) => {
    const { spec } = moves.cluster(site) ?? {};
    const running = [...members.processes.values()].filter((process) => process.cluster === site);
    const isServing = (process) => members.raftOf(process) === raft && raft.serves(process.disk.memberId);
    return spec?.paused === false && running.length === spec.replicas && running.every(isServing);
  };
  const isRestoring = objects.list("restores").some(({ status }) => !["Completed", "Failed"].includes(status?.phase));
  return (
    !isRestoring &&
    environment.crashing.size === 0 &&
    members.hiddenFromOperator.size === 0 &&
    ["x", "y"].every(isComplete)
  );
}
