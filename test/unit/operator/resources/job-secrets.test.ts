import { expect, test } from "vitest";
import type { PodSpec } from "#/operator/resources/kubernetes-objects.ts";
import { BUCKET } from "#/test/support/operator/operator-objects.ts";
import { everyJob } from "#/test/support/operator/operator-jobs.ts";

/** Returns the container that accesses the store. */
const storeContainer = ({ initContainers, containers }: PodSpec) => (initContainers ?? containers)[0];

test.each(Object.entries(everyJob(BUCKET)))(
  "the %s Job mounts its secrets as files, and takes no environment variable from a Secret",
  (_purpose, job) => {
    const { initContainers = [], containers, volumes } = job.spec.template.spec;
    for (const container of [...initContainers, ...containers]) {
      expect(JSON.stringify(container)).not.toMatch(/secret(Key)?Ref/);
      for (const variable of container.env ?? [])
        expect(variable).toEqual({ name: variable.name, value: expect.any(String) as string });
    }
    expect(volumes.filter((volume) => "secret" in volume)).not.toEqual([]);
  },
);

test("a Job that uses its ServiceAccount's role never falls back to the node's role", () => {
  const jobs = everyJob({ s3: { bucket: "b", serviceAccountName: "backups" } });
  for (const { spec } of Object.values(jobs)) {
    expect(spec.template.spec.serviceAccountName).toBe("backups");
    expect(storeContainer(spec.template.spec)?.env).toEqual([{ name: "AWS_EC2_METADATA_DISABLED", value: "true" }]);
  }
});

test("only the Jobs that read or write a snapshot get the encryption key", () => {
  const jobs = Object.entries(everyJob({ ...BUCKET, encryption: { keySecretRef: { name: "backup-key" } } }));
  const jobsWithKey = jobs.filter(([, { spec }]) => JSON.stringify(spec.template.spec.volumes).includes("backup-key"));
  expect(jobsWithKey.map(([purpose]) => purpose)).toEqual(["upload", "verify", "check", "restore"]);
  for (const [, { spec }] of jobsWithKey) {
    const container = storeContainer(spec.template.spec);
    expect(container?.command).toContain("--encryption-key-file=/etc/kvorum/encryption/key.txt");
    const mount = { name: "encryption", mountPath: "/etc/kvorum/encryption", readOnly: true };
    expect(container?.volumeMounts).toContainEqual(mount);
  }
});

test("every Job gets the store's proxy settings, and mounts the proxy credentials as files", () => {
  const proxy = { url: "http://proxy:3128", noProxy: ["a", ".b"], credentialsSecretRef: { name: "login" } };
  for (const { spec } of Object.values(everyJob({ s3: { bucket: "b", serviceAccountName: "backups", proxy } }))) {
    expect(storeContainer(spec.template.spec)?.command.filter((arg) => arg.includes("proxy"))).toEqual([
      "--s3-proxy=http://proxy:3128",
      "--s3-no-proxy=a,.b",
      "--s3-proxy-credentials-folder=/etc/kvorum/s3-proxy",
    ]);
    expect(spec.template.spec.volumes).toContainEqual({
      name: "s3-proxy",
      secret: expect.objectContaining({ secretName: "login" }) as object,
    });
  }
});

test("every Job of an Azure store mounts the account key as a file, and requests no workload identity", () => {
  const azure = { account: "acme", container: "backups", prefix: "a/b", credentialsSecretRef: { name: "key" } };
  for (const { spec } of Object.values(everyJob({ azure }))) {
    expect(storeContainer(spec.template.spec)?.command.filter((arg) => arg.includes("az"))).toEqual([
      "--store=az://backups/a/b",
      "--azure-account=acme",
      "--azure-credentials-folder=/etc/kvorum/azure-credentials",
    ]);
    expect(spec.template.spec.volumes).toContainEqual({
      name: "azure-credentials",
      secret: expect.objectContaining({ secretName: "key", items: [{ key: "accountKey", path: "accountKey" }] }),
    });
    expect(spec.template.metadata.labels).not.toHaveProperty(["azure.workload.identity/use"]);
  }
});

test("every Job that uses a workload identity in Azure has the webhook's label, and runs only the operator's image", () => {
  const azure = { account: "acme", container: "backups", serviceAccountName: "backups" };
  for (const { spec } of Object.values(everyJob({ azure }))) {
    const { metadata, spec: pod } = spec.template;
    expect([pod.serviceAccountName, metadata.labels["azure.workload.identity/use"]]).toEqual(["backups", "true"]);
    expect(pod.containers.map(({ image }) => image)).toEqual([storeContainer(pod)?.image]);
  }
});
