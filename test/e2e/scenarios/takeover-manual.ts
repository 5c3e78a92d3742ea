import { parse } from "yaml";
import { runCommands } from "../harness/follow-runbook.ts";
import { checkApplications, manualBlock } from "../harness/move-in-manual.ts";
import type { Scenario } from "../harness/scenario.ts";
import { podAddresses, startSourceEtcd, uninstallSourceEtcd } from "../harness/source-etcd.ts";
import { Application, memberNames } from "../harness/takeover.ts";

export const scenario: Scenario = {
  title: "the manual's takeover of a default Bitnami-style release needs no helm upgrade, and loses no write",
  run: async (test) => {
    await using application = new Application();
    await application.moveTo(await startSourceEtcd(test, 1));
    await application.start();
    const cluster = parse(manualBlock(test, "takeOver:"));
    await test.apply({
      ...cluster,
      spec: { ...cluster.spec, storage: { size: "1Gi" }, image: { pullPolicy: "Never" } },
    });
    await runCommands(test, manualBlock(test, "=Holding"));
    await application.moveTo(await podAddresses(test, "kvorum.io/cluster=main"));
    await runCommands(test, manualBlock(test, '"Finish"'));
    await uninstallSourceEtcd(test);
    await runCommands(test, manualBlock(test, "=Finished"));
    await test.kubectl("wait", "etcdcluster/main", "--for=condition=Ready", "--timeout=110s");
    test.check((await memberNames(application)) === "main-0 main-1 main-2", "only the EtcdCluster's members are left");
    await application.verify(test);
    await checkApplications(test);
  },
};
