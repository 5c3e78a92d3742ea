import { findCondition } from "../harness/cluster-under-test.ts";
import { damageUnreadValue, UNREAD_KEY, writeUnreadValue } from "../harness/damaged-value.ts";
import { followRunbook } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";

const VARIABLES = { POD: "x-0" };

export const scenario: Scenario = {
  title: "the only member has damaged data, and the runbook salvages its volume",
  run: async (test) => {
    const spec = { replicas: 1, autoReplace: { damagedData: true } };
    const cluster = await test.createCluster("x", spec, { writesPerSecond: 0 });
    await cluster.waitUntilSettled(1);
    const revision = await writeUnreadValue(cluster);
    const [{ client: writer }] = await cluster.servingMembers();
    await writer.kv.put({ key: Buffer.from("other"), value: Buffer.from("intact") });
    const [claims, { clusterID }] = [await cluster.claims(), await cluster.status()];
    await damageUnreadValue(test, "x-0");
    await cluster.waitFor("x-0 reports damage", ({ status }) => status.members[0].damage !== undefined);

    await followRunbook(test, "data-damaged.md#stop-the-member", VARIABLES);
    const { message } = findCondition((await cluster.status()).conditions, "DataDamaged");
    test.check(message.includes("does not replace it"), `the operator keeps the last copy: ${message}`);
    const output = await followRunbook(test, "data-damaged.md#salvage-the-volume", VARIABLES);
    test.check(output.includes(`dropped "${UNREAD_KEY}" at revision ${revision}`), `the salvage prints: ${output}`);
    await followRunbook(test, "data-damaged.md#delete-the-damaged-copy", VARIABLES);
    await cluster.waitUntilSettled(1);

    const [{ client }] = await cluster.servingMembers();
    const { kvs } = await client.kv.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
    const pairs = kvs.map(({ key, value }) => `${Buffer.from(key).toString()}=${Buffer.from(value).toString()}`);
    test.check(pairs.join() === "other=intact", `only the damaged key is lost: ${pairs.join()}`);
    const status = await cluster.status();
    test.check(
      status.clusterID === clusterID && (await cluster.claims()).get("data-x-0") === claims.get("data-x-0"),
      "the cluster keeps its ID and its volume",
    );
    test.check(!findCondition(status.conditions, "DataDamaged"), "no condition reports damage");
  },
};
