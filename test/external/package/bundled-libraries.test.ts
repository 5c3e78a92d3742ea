import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateIdentity } from "age-encryption";
import { expect, onTestFinished, test } from "vitest";
import { SpanCollector } from "#/test/support/metrics/span-collector.ts";
import { AZURE_ACCOUNT, AZURE_KEY, startAzurite } from "#/test/support/backup/azurite.ts";
import { BareApiServer } from "#/test/support/kubernetes/bare-api-server.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { startEntra, TENANT } from "#/test/support/backup/fake-entra.ts";
import { fakeS3 } from "#/test/support/backup/fake-s3.ts";
import { fakeSts } from "#/test/support/backup/fake-sts.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import {
  installInNewProject,
  packKvorum,
  runInShell,
  userEnvironment,
} from "#/test/support/members/installed-kvorum.ts";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { S3Gateway } from "#/test/support/backup/s3-gateway.ts";
import { snapshotMember } from "#/test/support/backup/snapshot-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startProcess } from "#/test/support/processes/start-process.ts";

// These tests run each library that loads on demand from an installed package, where no checkout's node_modules can
// supply what the bundler missed.
const project = forAll(async () => (await installInNewProject(await packKvorum())).folder);

/** Returns an environment without this machine's cloud credentials, in which the SDK asks no metadata service. */
function environment(settings: Record<string, string> = {}): NodeJS.ProcessEnv {
  const inherited = Object.entries(userEnvironment(join(project(), "node_modules/.bin")));
  return {
    ...Object.fromEntries(inherited.filter(([name]) => !/^(AWS|AZURE)_/.test(name))),
    HOME: project(),
    AWS_EC2_METADATA_DISABLED: "true",
    ...settings,
  };
}

async function run(line: string, settings?: Record<string, string>): Promise<string> {
  // A Job reports its failure on standard output, which the error's message lacks.
  const { stdout } = await runInShell(line, project(), environment(settings)).catch((error) => {
    throw new Error(`${error.message}${error.stdout}`);
  });
  return stdout;
}

/** Writes files into a new folder, and returns the folder. */
function folderWith(files: Record<string, string>): string {
  const folder = tempFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

/** Stores a snapshot as a backup Job does, and restores it as a restore Job does. Returns the snapshot's key. */
async function backUpAndRestore(storeFlags: string, settings?: Record<string, string>): Promise<string> {
  const { endpoint } = await snapshotMember();
  const backup = crypto.randomUUID();
  const [key, folder] = [`ns/x/uid/${backup}/snapshot.db`, tempFolder()];
  const common = `${storeFlags} --key=${key} --cluster-uid=uid --result-file=${folder}/result`;
  const source = `--backup=${backup} --external --endpoint=${endpoint} --work-folder=${folder}`;
  expect(await run(`kvorum-operator backup-upload ${common} ${source}`, settings)).toContain('"ok":true');
  const volume = tempFolder();
  const target = `--data-dir=${volume} --seed-pod=y-0 --pod=y-0 --peer-host-suffix=y-peers.ns.svc`;
  expect(await run(`kvorum-operator restore-fetch ${common} ${target}`, settings)).toContain('"ok":true');
  expect(readdirSync(volume)).not.toEqual([]);
  return key;
}

async function privateCA() {
  const ca = await TestCA.make(tempFolder(), "private");
  return { caFile: ca.caFile, ...(await ca.issue("server", ["127.0.0.1"])) };
}

test("a member reads YAML, issues its certificates and exports traces", async () => {
  using collector = new SpanCollector();
  const [client, peer] = (await freePorts(2)).map((port) => `https://127.0.0.1:${String(port)}`);
  const policy = folderWith({ "policy.yaml": "limits:\n  - prefix: /config/\n" });
  const config = `
    data-dir: ${tempFolder()}/data
    listen-client-urls: ${client}
    advertise-client-urls: ${client}
    listen-peer-urls: ${peer}
    initial-advertise-peer-urls: ${peer}
    initial-cluster: default=${peer}
    client-transport-security: { auto-tls: true }
    peer-transport-security: { auto-tls: true }
    policy-file: ${policy}/policy.yaml
    enable-distributed-tracing: true
    distributed-tracing-address: ${await collector.listen()}
    distributed-tracing-sampling-rate: 1000000`;
  const file = join(folderWith({ "etcd.yaml": config }), "etcd.yaml");
  const member = startProcess(["kvorum", "etcd", `--config-file=${file}`], environment());
  await member.logged("ready to serve client requests");
  expect(await run(`kvorum put --endpoints=${client} --insecure-skip-tls-verify a b`)).toBe("OK\n");
  await member.stop();
  expect(collector.spans.map(({ name }) => name)).toContain("etcdserverpb.KV/Put");
});

test("the operator issues certificates through a real API server, and the plugin reports on the cluster", async () => {
  const api = await BareApiServer.start();
  onTestFinished(() => api.stop());
  const installed = join(project(), "node_modules/kvorum");
  for (const args of [
    ["create", "-f", join(installed, "crds")],
    ["wait", "--for=condition=Established", "crd", "--all"],
    ["create", "-f", join(installed, "charts/kvorum/examples/cluster.yaml")],
  ])
    expect(api.kubectl(args)).toMatchObject({ isDone: true });
  const flags = [`--kubeconfig=${api.kubeconfig}`, "--image=kvorum:test", "--metrics-addr=0", "--health-addr=0"];
  startProcess(["kvorum-operator", "run", ...flags], environment());
  await expect.poll(() => api.kubectl(["get", "secrets"]).text, { interval: 1000 }).toContain("example-connection");

  const settings = { KUBECONFIG: api.kubeconfig };
  expect(await run("kubectl-kvorum report example --file=report.tar.gz -o yaml", settings)).toContain("contents:");
  expect(await run("tar -tzf report.tar.gz")).toContain("kvorum-report-example");
});

test("a Job stores an encrypted backup in S3, and restores it", async () => {
  const gateway = await S3Gateway.start(tempFolder());
  onTestFinished(() => gateway.stop());
  const keys = folderWith({ ...gateway.credentials, age: await generateIdentity() });
  const key = await backUpAndRestore(
    `--store=s3://${gateway.bucket} --s3-endpoint=http://127.0.0.1:${String(gateway.port)} --s3-force-path-style ` +
      `--s3-credentials-folder=${keys} --encryption-key-file=${keys}/age`,
  );
  expect(readFileSync(gateway.file(key), "latin1")).toMatch(/^age-encryption\.org\/v1\n/);
});

test.each(["flags", "environment"])("a Job exchanges a web identity from its %s for S3 keys", async (source) => {
  const tls = await privateCA();
  const [s3, sts] = [await fakeS3(undefined, tls), await fakeSts(tls, "of-the-role")];
  const token = join(folderWith({ token: "of-the-pod" }), "token");
  const store = `--store=s3://b --s3-endpoint=${s3.endpoint} --s3-force-path-style --s3-ca-file=${tls.caFile}`;
  if (source === "flags") await backUpAndRestore(`${store} --s3-sts-endpoint=${sts.endpoint} --s3-token-file=${token}`);
  else
    await backUpAndRestore(store, {
      AWS_ROLE_ARN: "arn:aws:iam::111122223333:role/etcd-backups",
      AWS_WEB_IDENTITY_TOKEN_FILE: token,
      AWS_ENDPOINT_URL_STS: sts.endpoint,
    });
  expect(sts.requests[0]?.form.get("WebIdentityToken")).toBe("of-the-pod");
  expect(new Set(s3.requests.map(({ accessKeyId }) => accessKeyId))).toEqual(new Set(["of-the-role"]));
});

test("a Job backs up to Azure and restores from it, with an account key and with a workload identity", async () => {
  const tls = await privateCA();
  const azurite = await startAzurite(tempFolder(), { tls });
  onTestFinished(() => azurite.stop());
  const entra = await startEntra(tls);
  const secrets = folderWith({ accountKey: AZURE_KEY, token: "of-the-pod" });
  const store = `--store=az://backups --azure-account=${AZURE_ACCOUNT} --azure-endpoint=${azurite.endpoint} --azure-ca-file=${tls.caFile}`;
  await backUpAndRestore(`${store} --azure-credentials-folder=${secrets}`);
  await backUpAndRestore(store, {
    AZURE_AUTHORITY_HOST: entra.url,
    AZURE_TENANT_ID: TENANT,
    AZURE_CLIENT_ID: "backups",
    AZURE_FEDERATED_TOKEN_FILE: join(secrets, "token"),
  });
  expect(entra.forms[0]).toMatchObject({ client_id: "backups", client_assertion: "of-the-pod" });
});
