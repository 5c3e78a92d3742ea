import { expect, test } from "vitest";
import { divergedPods, standbyVolume } from "#/operator/plan/cluster/partner/divergence.ts";
import { running, voter } from "#/test/unit/operator/plan/observed.ts";
import { SITE } from "./sites.ts";

const TOLD = { kind: "Waiting", volume: "Owned", memberId: "m0" };

test.each([
  ["is listed", running(0), [voter(0)], [], false],
  ["has found a divergence itself", running(0, { diverged: true }), [voter(0)], [], true],
  ["is unknown to the primary", running(0), [voter(1)], [{}], true],
  ["cannot be looked up", running(0), undefined, [], false],
  ["is in a report of the primary", running(0), [], [{ members: ["m0"] }], false],
  ["was removed", TOLD, [], [{ removed: ["m0"] }], false],
  ["was told of a removal that the primary does not list", TOLD, [], [{ removed: [] }], true],
  ["was told of a removal by a primary that sends no report", TOLD, [], [], false],
])("a standby's volume has diverged only with evidence: its member %s", (_, process, listed, reports, isDiverged) => {
  const sites = reports.map((report) => Object.assign({}, SITE, report));
  expect(divergedPods([standbyVolume("x-0", process)], listed, sites)).toEqual(isDiverged ? ["x-0"] : []);
});

test.each([[{ kind: "Unreachable" }], [{ ...TOLD, volume: "Granted" }]])(
  "the process %j shows no member's data",
  (process) => {
    expect(standbyVolume("x-0", process)).toBeUndefined();
  },
);
