import { findProblems } from "#/operator/plugin/status/problems.ts";

/** Returns what `kubectl kvorum status` lists under "Needs attention", for a user who may not list pods. */
export function pluginProblems({ objects, clock }, name = "x") {
  const own = (kind) => objects.list(kind).filter(({ spec }) => (spec.clusterRef?.name ?? spec.clusterName) === name);
  return findProblems({
    cluster: objects.get("clusters", name),
    schedules: own("schedules"),
    restores: own("restores"),
    users: own("users"),
    scrapes: { texts: new Map(), failures: [] },
    nowMs: clock.nowMs,
  });
}
