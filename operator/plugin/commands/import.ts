import { InvalidArgumentError, Option, type Command } from "commander";
import { backupKind, clusterKind, restoreKind } from "../../kube/kvorum-kinds.ts";
import type { AccessPeer } from "../../types/cluster-spec/access-schema.ts";
import { BACKUP_NAME_MAX, type EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { CLUSTER_NAME_MAX } from "../../types/cluster/etcd-cluster.ts";
import { ENDPOINT_PATTERN } from "../../types/backup/external-schema.ts";
import { findCondition } from "../../types/condition.ts";
import { API_VERSION } from "../../types/kind.ts";
import { addChangeFlags, makeChange, timestampedName, type ChangeFlags } from "../change.ts";
import { chooseStore } from "../choose-store.ts";
import type { Progress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import { restoreProgress } from "../restore-progress.ts";
import { restoreTemplate } from "../restore-template.ts";
import type { OpenSession, Session } from "../session.ts";
import { backupProgress } from "./backup.ts";
import { NO_BUMP_HELP, RESTORE_NAME_MAX } from "./restore.ts";

const SOURCE_SUFFIX = "-source";
const TLS_FLAGS_ADVICE =
  "This command sets those fields with --tls-secret, --source-server-name and --source-skip-verify";

interface Flags extends ChangeFlags {
  readonly endpoints: readonly string[];
  readonly tlsSecret?: string;
  readonly sourceServerName?: string;
  readonly sourceSkipVerify?: true;
  readonly clientNamespaces?: readonly string[];
  readonly userSecret?: string;
  readonly passwordKey?: string;
  readonly store?: string;
  readonly size?: string;
  readonly tlsMode?: string;
  readonly bumpRevision: boolean;
}

/** Registers `kubectl kvorum import CLUSTER`. */
export function addImport(program: Command, open: OpenSession): void {
  const command = program
    .command("import")
    .description("create a cluster from a snapshot of a running etcd")
    .argument("<cluster>", "the name of the new cluster")
    .requiredOption(
      "--endpoints <urls>",
      "the comma-separated client URLs of the etcd, as a pod reaches them",
      parseEndpoints,
    )
    .option("--tls-secret <name>", "a Secret with ca.crt, or tls.crt and tls.key, or all three")
    .option("--source-server-name <name>", "the name in the etcd's certificate, if it is not the endpoints' host")
    .addOption(
      new Option("--source-skip-verify", "accept any certificate from the etcd, such as one of --auto-tls").conflicts(
        "sourceServerName",
      ),
    )
    .option("--user-secret <name>", "a Secret with the password of root")
    .option("--password-key <key>", "the key of the password in that Secret (default: password)")
    .option("--store <name>", "the EtcdBackupStore that keeps the snapshot (default: the only one)")
    .option("--size <quantity>", "the volume size of the new cluster")
    .option("--no-bump-revision", NO_BUMP_HELP)
    .option(
      "--client-namespaces <names>",
      "the other namespaces whose pods may connect to the new cluster, comma-separated, or '*' for all",
      parseNamespaces,
    )
    .addOption(
      new Option(
        "--tls-mode <mode>",
        "whether the new cluster takes plain clients (default: Optional if the etcd does)",
      ).choices(["Optional", "Required"]),
    );
  addChangeFlags(command).action(async (name: string, flags: Flags) => importCluster(await open(), name, flags));
}

/** Parses `--endpoints`. Like etcdctl, it treats an endpoint without a scheme as plain HTTP. */
function parseEndpoints(text: string, previous: readonly string[] = []): readonly string[] {
  const endpoints = text
    .split(",")
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== "")
    .map((endpoint) => (endpoint.includes("://") ? endpoint : `http://${endpoint}`));
  if (endpoints.length > 0 && endpoints.every((endpoint) => new RegExp(ENDPOINT_PATTERN).test(endpoint)))
    return [...previous, ...endpoints];
  throw new InvalidArgumentError("Use URLs with a port, such as http://etcd.shop.svc:2379.");
}

function parseNamespaces(text: string, previous: readonly string[] = []): readonly string[] {
  const names = text.split(",").map((name) => name.trim());
  if (names.every((name) => /^(\*|[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)$/.test(name))) return [...previous, ...names];
  throw new InvalidArgumentError("Use the names of namespaces, such as web,jobs, or '*'.");
}

/**
 * Returns the peers for `spec.access.clients`. Setting that field replaces the default access rule, so the list also
 * includes the cluster's own namespace.
 */
function accessPeersFor(namespaces: readonly string[]): readonly AccessPeer[] {
  if (namespaces.includes("*")) return [{ namespaceSelector: {} }];
  const matchExpressions = [
    { key: "kubernetes.io/metadata.name", operator: "In", values: [...new Set(namespaces)] },
  ] as const;
  return [{ podSelector: {} }, { namespaceSelector: { matchExpressions } }];
}

function buildExternalSpec(flags: Flags): object {
  const { endpoints, tlsSecret, sourceServerName, sourceSkipVerify, userSecret, passwordKey } = flags;
  if (
    (tlsSecret ?? sourceServerName ?? sourceSkipVerify) !== undefined &&
    endpoints.some((url) => url.startsWith("http:"))
  )
    throw new PluginError(
      "the flags for the etcd's TLS need secure endpoints: begin each of --endpoints with https://",
    );
  return {
    endpoints,
    ...(tlsSecret !== undefined && { tlsSecretRef: { name: tlsSecret } }),
    tlsServerName: sourceServerName,
    insecureSkipTLSVerify: sourceSkipVerify,
    ...(userSecret !== undefined && { userSecretRef: { name: userSecret }, passwordKey }),
  };
}

async function importCluster(session: Session, name: string, flags: Flags): Promise<void> {
  if (await session.client.find(clusterKind, session.key(name)))
    throw new PluginError(`the EtcdCluster ${name} exists, and an import creates a new cluster: choose another name`);
  const { endpoints, clientNamespaces } = flags;
  const source = name.slice(0, CLUSTER_NAME_MAX - SOURCE_SUFFIX.length) + SOURCE_SUFFIX;
  const external = buildExternalSpec(flags);
  const storeRef = { name: await chooseStore(session, source, flags.store) };
  const [backupKey, restoreKey] = [
    session.key(timestampedName(source, BACKUP_NAME_MAX)),
    session.key(timestampedName(name, RESTORE_NAME_MAX)),
  ];
  const mode = flags.tlsMode ?? (endpoints.some((url) => url.startsWith("http:")) ? "Optional" : "Required");
  const access = clientNamespaces && { clients: accessPeersFor(clientNamespaces) };
  const template = { ...restoreTemplate(undefined, undefined, flags.size), tls: { mode }, access };
  if (!access)
    session.printNote(
      `warning: ${name} will admit only pods in ${session.namespace}. For clients in other namespaces, pass --client-namespaces, or set spec.access.clients afterwards.`,
    );
  const objects = [
    { kind: backupKind, metadata: backupKey, spec: { clusterRef: { name: source }, storeRef, external } },
    {
      kind: restoreKind,
      metadata: restoreKey,
      spec: {
        clusterName: name,
        template,
        source: { backupRef: { name: backupKey.name } },
        ...(!flags.bumpRevision && { bumpRevision: false }),
      },
    },
  ];
  await makeChange(session, flags, {
    writes: objects.map(({ kind, ...rest }) => ({
      kind,
      object: { apiVersion: API_VERSION, kind: kind.kind, ...rest },
    })),
    progress: async (): Promise<Progress> => {
      const currentBackup = await session.client.get(backupKind, backupKey);
      const backupState = backupProgress(currentBackup);
      const failure = findCondition(currentBackup.status?.conditions, "Failed");
      if (backupState.state === "Failed" && failure?.reason === "CertificateRefused")
        return { state: "Failed", message: `${backupState.message}. ${TLS_FLAGS_ADVICE}` };
      if (backupState.state !== "Done") return backupState;
      const cluster = await session.client.find(clusterKind, session.key(name));
      const restoreState = restoreProgress(await session.client.get(restoreKind, restoreKey), cluster);
      return restoreState.state === "Done"
        ? { state: "Done", message: `${restoreState.message}\n${describeLaterWrites(currentBackup)}` }
        : restoreState;
    },
  });
}

function describeLaterWrites({ status: { revision = 0, sourceRevision } = {} }: EtcdBackup): string {
  const checkAdvice = `If "etcdctl endpoint status" shows a revision above ${String(revision)} on the source, those writes are missing.`;
  if (sourceRevision === undefined) return `warning: the source did not respond after the snapshot. ${checkAdvice}`;
  if (sourceRevision <= revision) return `The source was not written to during the backup. ${checkAdvice}`;
  const revisionChange = `the source went from revision ${String(revision)} to ${String(sourceRevision)} during the backup`;
  return `warning: ${revisionChange}, and the new cluster lacks those writes. Stop the writers, and import again under another name.`;
}
