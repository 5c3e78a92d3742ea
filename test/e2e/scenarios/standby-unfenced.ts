import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { withCutLink } from "../harness/standby/site-link.ts";
import { TwoSites } from "../harness/standby/two-sites.ts";

const WRITE = { key: Buffer.from("/app/key"), value: Buffer.from("value") };
const CALL = { timeoutMs: 5000 };
const WAIT = { timeoutMs: 90_000, everyMs: 500 };

export const scenario: Scenario = {
  title: "an old primary that a failover could not fence stops itself when the link returns, and then rejoins",
  needsS3: true,
  run: (test) =>
    TwoSites.run(test, async (two: TwoSites) => {
      await two.setUp({ spec: { replicas: 1 } });
      const [east, west] = [await two.client("east"), await two.client("west")];
      await withCutLink(async () => {
        await two.failOver("east", { isFenced: false });
        await east.kv.put(WRITE, CALL);
        test.report("east still accepts writes while it is cut off");
      });
      const { message } = await two.waitForReason("east", "Available", "Fenced");
      test.check(message.includes("kubectl kvorum rejoin east"), "east names the way to rejoin");
      const hasStopped = async () => (await two.sites.east.objects.pods("east")).length === 0 || undefined;
      await waitUntil("the pods of east have stopped", hasStopped, WAIT);
      const outcome = await east.kv.put(WRITE, CALL).then(() => "accepted", String);
      test.check(outcome !== "accepted", `a write to east fails: ${outcome}`);
      await waitUntil("west accepts a write", () => west.kv.put(WRITE, CALL), WAIT);
      const output = await two.follow("Fail over");
      test.check(output.includes("east is fenced"), `the repeated command records the fence\n${output}`);
      await two.follow("Rejoin as the standby");
      await two.waitForReason("east", "StandbyInSync", "InSync");
    }),
};
