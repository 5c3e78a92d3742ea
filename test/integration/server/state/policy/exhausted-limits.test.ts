import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { ArchiveStore } from "#/operator/backup/archive/archive-store.ts";
import { Archiver } from "#/operator/backup/archive/archiver.ts";
import { readCatalogs } from "#/operator/backup/archive/catalog.ts";
import { createJobDependencies } from "#/operator/backup/job/job-dependencies.ts";
import { takeBackup } from "#/operator/backup/operations/take-backup.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { secretText } from "#/operator/certificates/secret-data.ts";
import { changeFeed } from "#/operator/etcd/change-feed.ts";
import { systemClock } from "#/operator/kube/clock.ts";
import { EndpointClients } from "#/operator/etcd/endpoint-clients.ts";
import { clientAccess } from "#/operator/plugin/members/client-access.ts";
import { etcdClient } from "#/operator/plugin/members/etcd-client.ts";
import { measureUsage } from "#/operator/plugin/top/measure-usage.ts";
import { differences, GuardedWriter } from "#/operator/plugin/undo/undo-prefix.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import { Client, Code } from "#/server/client/client.ts";
import { watchChanges } from "#/server/client/watch-changes.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { limitedMember } from "#/test/support/members/limited-member.ts";
import { mountedSecret } from "#/test/support/kubernetes/mounted-secret.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { clusterSecrets } from "#/test/support/members/secured-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

// The plugin reaches the member directly, instead of through a port-forward.
vi.mock("#/operator/plugin/members/client-access.ts");

const RATES = { readBytesPerSecond: 1, writeBytesPerSecond: 1, watches: 0 };
const [LOST, KEPT] = [bytes("/a/lost"), bytes("/a/kept")];
const VALUE = new Uint8Array(10_000);

/** Starts a member. With TLS, it has the operator's certificates and authentication is on. */
async function startMember(hasTls: boolean) {
  const secrets = hasTls ? await clusterSecrets() : undefined;
  const folder = secrets && mountedSecret(secrets.Members);
  const files = folder && {
    caFile: join(folder, "ca.crt"),
    certFile: join(folder, "tls.crt"),
    keyFile: join(folder, "tls.key"),
  };
  const { member } = await limitedMember(
    [
      { prefix: "/a/", keys: 1, ...RATES },
      { user: "root", watches: 0 },
    ],
    files || undefined,
  );
  const pem = (key: string): Buffer => Buffer.from(secretText(secrets?.Operator, key) ?? "");
  const tls = secrets && { ca: pem("ca.crt"), cert: pem("tls.crt"), key: pem("tls.key") };
  const options = { endpoints: [member.clientUrl], ...(tls && { tls }) };
  const tenant = new Client(options);
  atEnd(() => tenant.close());
  if (tls) {
    // The certificate names the user even while authentication is off.
    await expect(watchChanges(tenant, { key: bytes("other") }).next()).rejects.toThrow('for user "root"');
    await tenant.auth.userAdd({ name: "root", options: { noPassword: true } });
    await tenant.auth.roleAdd({ name: "root" });
    await tenant.auth.userGrantRole({ user: "root", role: "root" });
    await tenant.auth.authEnable({});
  }
  return { member, options, tls, tenant };
}

test.for([
  ["without TLS", false],
  ["with TLS and authentication", true],
] as const)(
  "the operator, a backup, the archiver, top and undo work while a tenant's limits are exhausted, %s",
  async ([, hasTls]) => {
    const { member, options, tls, tenant } = await startMember(hasTls);
    const clients = new EndpointClients(systemClock);
    atEnd(() => clients.close());
    const operator = (tls ? clients.withTls({ ...tls, version: "1" }) : clients).clientFor(member.clientUrl);
    const header = (await tenant.kv.put({ key: LOST, value: VALUE })).header!;
    await tenant.kv.deleteRange({ key: LOST, prevKv: true });
    await operator.kv.put({ key: KEPT, value: VALUE });
    const impatient = { timeoutMs: 100 };
    await expect(tenant.kv.range({ key: KEPT }, impatient)).rejects.toMatchObject({ code: Code.DEADLINE_EXCEEDED });
    await expect(tenant.kv.put({ key: KEPT }, impatient)).rejects.toMatchObject({ code: Code.DEADLINE_EXCEEDED });
    await expect(watchChanges(tenant, { key: KEPT }).next()).rejects.toThrow("watch limit exceeded");

    const dependencies = createJobDependencies(() => {});
    const store = new VolumeStore(dependencies.disk, tempFolder());
    const timeline = { namespace: "ns", cluster: "x", clusterUid: "uid", clusterId: hexId(header.clusterId) };
    const feed = changeFeed(options, timeline.clusterId);
    const archiveStore = new ArchiveStore(async () => store, undefined, dependencies);
    const periods = { periodMs: 50, retentionMs: 3_600_000, scanIntervalMs: 200 };
    const controller = new AbortController();
    const archiving = new Archiver({ timeline, feed, store: archiveStore, ...periods, log() {} }).run(
      controller.signal,
    );
    atEnd(() => (controller.abort(), archiving.finally(() => feed.close())));
    const archivedRevision = async () => (await readCatalogs(store, timeline))[0]?.segments.at(-1)?.last;
    await expect.poll(archivedRevision).toBeDefined();

    using cleanUp = new DisposableStack();
    vi.mocked(clientAccess).mockResolvedValue({
      endpoints: options.endpoints,
      certificate: tls,
      [Symbol.dispose]() {},
    });
    const plugin = await etcdClient(undefined as never, etcdCluster(), {}, cleanUp);
    const writer = new GuardedWriter(plugin);
    for await (const lost of differences({ client: plugin, revision: Number(header.revision) }, plugin, "/a/"))
      await writer.add(lost);
    await writer.flush();
    expect(writer.written).toBe(1);
    const usage = await measureUsage(plugin, { prefix: "/", depth: 1, durationMs: 200, onProgress() {} });
    expect(usage).toMatchObject([{ keys: 2 }]);

    const revision = Number(header.revision) + 3;
    await expect.poll(archivedRevision).toBe(revision);
    const manifest = await takeBackup({
      location: { ...timeline, backup: "b" },
      endpoints: [{ endpoint: member.clientUrl }],
      ...(tls && { tls }),
      store,
      workFolder: tempFolder(),
      dependencies,
    });
    expect(manifest.revision).toBe(revision);
  },
);
