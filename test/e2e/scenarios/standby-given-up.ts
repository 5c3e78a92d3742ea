import type { Scenario } from "../harness/scenario.ts";
import { countKeys, write } from "../harness/standby/site-checks.ts";
import { TwoSites } from "../harness/standby/two-sites.ts";
import { copyVolumes, restoreVolumes } from "../harness/standby/volume-copies.ts";

const WRITES = 9;

export const scenario: Scenario = {
  title: "a primary of one member returns from an older volume, and the standby gives up its writes",
  run: (test) =>
    TwoSites.run(test, async (two) => {
      // The harness provides the load balancers of three pods.
      const link =
        "kubectl kvorum link east --context east --replicas 3 --dry-run | kubectl create --context east -f -";
      await two.setUp({ spec: { replicas: 1 }, beforeStandby: () => two.shell(link) });
      const copies = await copyVolumes(two, "east");
      await write(two, "east", "/app/late", WRITES);
      await countKeys(two, "west", "/app/late");
      // The restart makes the standby record how far the primary had got.
      await copyVolumes(two, "east");
      await two.follow("Fence a site by hand");
      await restoreVolumes(two, "east", copies);
      await two.patch("east", { paused: false });
      await two.waitForReason("east", "Available", "ClusterAvailable");
      await two.waitForReason("west", "StandbyInSync", "PartnerDiverged");
      test.check((await countKeys(two, "east", "/app/late")) === 0, `east serves without the ${WRITES} writes`);
      await two.follow(
        "Rejoin as the standby",
        (commands) => commands.replace("rejoin", "rejoin --discard-writes"),
        "west",
      );
      test.check((await countKeys(two, "west", "/app/late")) === 0, "west follows it again");
    }),
};
