import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readCatalogs } from "#/operator/backup/archive/catalog.ts";
import { lastArchivedRevision, lastGap } from "#/operator/backup/archive/coverage.ts";
import { createJobDependencies } from "#/operator/backup/job/job-dependencies.ts";
import { openStore, type StoreFlags } from "#/operator/backup/store/open-store.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import { Client } from "#/server/client/client.ts";
import { AZURE_ACCOUNT, AZURE_CONTAINER, AZURE_KEY, startAzurite } from "#/test/support/backup/azurite.ts";
import { startEntra, TENANT } from "#/test/support/backup/fake-entra.ts";
import { fakeS3 } from "#/test/support/backup/fake-s3.ts";
import { fakeSts } from "#/test/support/backup/fake-sts.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";
import type { LoggedProcess } from "#/test/support/processes/logged-process.ts";
import type { RelayedCluster } from "./relayed-cluster.ts";
import { isUnexpired } from "./short-lived-credentials.ts";
import { PATIENT, type SoakContext } from "./soak-part.ts";
import { startSourceProgram } from "./source-program.ts";

/** The lifetime of the access keys and access tokens that a store accepts. */
const ACCESS_SECONDS = 15;
/** The access key with which the test reads the bucket. */
const READER_KEY = "reader";

/** An archiver process whose store accepts only temporary credentials. */
export interface SoakArchiver extends LoggedProcess {
  /** Waits until the store holds the revision. Throws if the archive has a gap. */
  archived(revision: number): Promise<void>;
}

/** A running store, with the settings of the archiver that writes it and of the test that reads it. */
interface RunningStore {
  readonly archiverFlags: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
  readonly readerFlags: StoreFlags;
}

type StoreTls = CertificateFiles & { readonly caFile: string };

/** Starts a store and an archiver of the cluster. */
export async function startArchiver(
  context: SoakContext,
  cluster: RelayedCluster,
  kind: "s3" | "azure",
): Promise<SoakArchiver> {
  const folder = join(context.folder, kind);
  mkdirSync(folder);
  const ca = await TestCA.make(folder, "private");
  const tls = { ...(await ca.issue("store", ["127.0.0.1"])), caFile: ca.caFile };
  const store = kind === "s3" ? await startS3(folder, tls, cluster) : await startAzure(folder, tls);
  const timeline = { namespace: "ns", cluster: "x", clusterUid: "uid", clusterId: await readClusterId(cluster) };
  const args = [
    ["archive", "--store", store.readerFlags.store, ...store.archiverFlags, "--port", "0"],
    ["--namespace", "ns", "--cluster", "x", "--cluster-uid", "uid", "--cluster-id", timeline.clusterId],
    ["--endpoint", cluster.endpoints.join(), "--tls-folder", cluster.credentials.folderOf("archiver")],
    ["--period", "2s", "--keep", "1m"],
  ].flat();
  const command = { name: `${kind}-archiver`, program: "kvorum-operator", readyText: "archiving cluster" } as const;
  const program = await startSourceProgram(context, { ...command, args, variables: store.variables ?? {} });
  const reader = await openStore(store.readerFlags, createJobDependencies(console.log));
  atEnd(() => reader.close());
  const archived = async (revision: number): Promise<void> => {
    const read = async () =>
      (await readCatalogs(reader, timeline)).find((found) => lastArchivedRevision(found) >= revision);
    const catalog = await waitUntil(`revision ${String(revision)} is archived`, read, { everyMs: 1000 }).catch(
      (cause: unknown) => Promise.reject(new Error(`${program.name} has logged:\n${program.lastLog()}`, { cause })),
    );
    const gap = lastGap(catalog);
    if (gap) throw new Error(`the archive lacks revisions ${String(gap.first)} to ${String(gap.last)}`);
  };
  return Object.assign(program, { archived });
}

async function readClusterId({ endpoints, credentials }: RelayedCluster): Promise<string> {
  const client = new Client({ endpoints, tls: credentials.tlsOf("archiver") });
  const { header } = await client.maintenance.status({}, PATIENT).finally(() => client.close());
  return hexId(header?.clusterId ?? 0n);
}

async function startS3(folder: string, tls: StoreTls, cluster: RelayedCluster): Promise<RunningStore> {
  const s3 = await fakeS3(
    ({ accessKeyId }) => (accessKeyId === READER_KEY || isUnexpired(accessKeyId) ? undefined : [400, "ExpiredToken"]),
    tls,
  );
  const sts = await fakeSts(tls, (token) => {
    const expiresMs = Date.now() + ACCESS_SECONDS * 1000;
    return isUnexpired(token) ? { accessKeyId: `until-${String(expiresMs)}`, expiresMs } : undefined;
  });
  for (const name of ["accessKeyId", "secretAccessKey"]) writeFileSync(join(folder, name), READER_KEY);
  const tokenFile = join(cluster.credentials.folderOf("archiver"), "token");
  const bucket = { store: "s3://backups", s3Endpoint: s3.endpoint, s3ForcePathStyle: true };
  return {
    archiverFlags: [
      ["--s3-endpoint", await cluster.relayed(s3.endpoint), "--s3-force-path-style", "--s3-ca-file", tls.caFile],
      ["--s3-sts-endpoint", await cluster.relayed(sts.endpoint), "--s3-token-file", tokenFile],
    ].flat(),
    readerFlags: { ...bucket, s3CaFile: tls.caFile, s3CredentialsFolder: folder },
  };
}

/** Only the access tokens expire. Azure's library rereads the ServiceAccount's token too rarely for a short run. */
async function startAzure(folder: string, tls: StoreTls): Promise<RunningStore> {
  const azurite = await startAzurite(folder, { tls });
  atEnd(() => azurite.stop());
  const entra = await startEntra(tls, ACCESS_SECONDS);
  writeFileSync(join(folder, "token"), "of-the-pod");
  writeFileSync(join(folder, "accountKey"), AZURE_KEY);
  const account = { azureAccount: AZURE_ACCOUNT, azureEndpoint: azurite.endpoint, azureCaFile: tls.caFile };
  return {
    archiverFlags: [
      "--azure-account",
      AZURE_ACCOUNT,
      "--azure-endpoint",
      azurite.endpoint,
      "--azure-ca-file",
      tls.caFile,
    ],
    variables: {
      AZURE_AUTHORITY_HOST: entra.url,
      AZURE_TENANT_ID: TENANT,
      AZURE_CLIENT_ID: "backups",
      AZURE_FEDERATED_TOKEN_FILE: join(folder, "token"),
    },
    readerFlags: { store: `az://${AZURE_CONTAINER}`, ...account, azureCredentialsFolder: folder },
  };
}
