import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { observedClaim } from "#/operator/controllers/cluster/cluster-objects.ts";
import { convertStatus } from "#/operator/plan/cluster/status/convert-status.ts";
import { committedStatus } from "#/operator/plan/cluster/seeding/seeding-records.ts";
import { readRecord } from "#/operator/resources/storage/claim-record.ts";
import { effectiveSettings } from "#/operator/types/cluster/effective-settings.ts";
import { schemaViolations } from "#/test/support/fake-kube/schema-violations.ts";
import type { SampleKind } from "../sample.ts";

const FILE = "stages.json";

/**
 * An EtcdCluster and its claims in each phase of a restore in place, and after it. They hold the recorded settings, the
 * seeding and the lineage. The build's operator writes them in the build's own simulation.
 */
export const seeding: SampleKind = {
  async write(root) {
    const { ReplacementCourse } = await import(
      join(root, "test/simulation/operator/controllers/disasters/replacement-course.ts")
    );
    const course = await ReplacementCourse.start(2);
    const stages = new Map<string, unknown>();
    const keepStage = (): boolean => {
      const [cluster, claims] = [course.moves.cluster("x"), course.moves.claims("x")];
      stages.set(cluster.status.seeding?.phase ?? "Done", structuredClone({ cluster, claims }));
      return false;
    };
    try {
      await course.play("restore", ["x"], undefined, keepStage);
    } finally {
      course.simulation.stop();
    }
    writeFileSync(FILE, JSON.stringify(Object.fromEntries(stages)));
    const { settings, lineage } = course.moves.cluster("x").status;
    return { settings, lineage };
  },
  async check(_root, { settings, lineage }) {
    const stages = JSON.parse(readFileSync(FILE, "utf8"));
    expect(Object.keys(stages)).toEqual(expect.arrayContaining(["Stop", "Preserve", "Prepare", "Serve", "Done"]));
    expect(settings).toMatchObject({ autoCompaction: { retention: "1h" }, requests: { memory: "256Mi" } });
    for (const { cluster, claims } of Object.values(stages)) {
      expect(schemaViolations(`${cluster.apiVersion}/etcdclusters`, cluster)).toEqual([]);
      expect(effectiveSettings(cluster).settings).toMatchObject(settings);
      expect(readRecord(claims).settings).toMatchObject({ retention: "1h", hasRequests: true });
    }
    const [{ until }] = lineage.ancestors;
    const { cluster, claims } = stages.Prepare;
    const observed = claims.map((claim, ordinal) => observedClaim(ordinal, claim, cluster));
    const status = convertStatus(cluster, observed) ?? cluster.status;
    expect(schemaViolations(`${cluster.apiVersion}/etcdclusters`, { ...cluster, status })).toEqual([]);
    expect(status.seeding).toMatchObject({
      ordinal: 0,
      wayBack: { clusterID: stages.Done.cluster.status.lineage.parent.clusterID },
      snapshot: { storeRef: { name: "s" } },
      volumes: claims.map(({ metadata }) => ({ uid: metadata.uid })),
    });
    const resumed = committedStatus(status, stages.Done.cluster.status.clusterID, Date.parse(until));
    expect(resumed.lineage).toMatchObject(lineage);
  },
};
