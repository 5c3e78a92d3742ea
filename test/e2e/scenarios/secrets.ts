import { PROVIDED_SECRETS, providedTlsSecret, createCompanyCA } from "#/test/support/operator/provided-secrets.ts";
import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";

/** A cluster runs with certificates from a CA whose private key is not stored in Kubernetes. */
export const scenario: Scenario = {
  title: "a cluster with user-provided certificates",
  needsS3: true,
  run: async (test) => {
    const [ca, { namespace }] = [await createCompanyCA("company"), test];
    for (const name of ["operator", "backup", "connection"] as const)
      await test.apply(await providedTlsSecret({ name, namespace }, ca));
    const cluster = await test.createCluster("x", { replicas: 3, tls: { secrets: PROVIDED_SECRETS } });
    await waitForReason(test, "Progressing", "ObjectRefused");
    await test.apply(await providedTlsSecret({ name: "members", namespace }, ca));
    await cluster.waitUntilSettled(3);
    const { tls } = await cluster.status();
    test.check(tls?.mode === "Required", "three members serve with TLS as soon as their Secret exists");
    test.check((await test.objects.secret("x-kvorum-authority")) === undefined, "the operator has not created a CA");
    await test.applyKvorum("EtcdBackup", "first", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
    const { revision } = await waitForVerifiedBackup(test, "first");
    test.report(`a Job with its own certificate has backed up revision ${String(revision)}`);
    await test.checkInvariants(cluster);
  },
};
