import type { Command } from "commander";
import { secretKind } from "../../kube/kinds.ts";
import { isTrue } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, hostUrl, PORTS } from "../../types/names.ts";
import { secretBytes } from "../../types/secret-bytes.ts";
import { PluginError } from "../plugin-error.ts";
import type { MemberPod, Session } from "../session.ts";
import { forwardPorts } from "./port-forward.ts";

/** The flags that choose the members and the certificate. */
export interface AccessFlags {
  readonly member?: string;
  readonly asRoot?: true;
  readonly secret?: string;
  /** The prefix of the flags `as-root` and `secret`, for messages. Defaults to `--`. */
  readonly flagPrefix?: string;
}

/** A client certificate and the CA, as PEM. */
export interface Certificate {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

/**
 * The endpoints and certificate with which a client on this machine reaches the members. Disposing of it stops the
 * port-forwards.
 */
export interface ClientAccess extends Disposable {
  /** The local URLs of the members, with the followers first and the damaged members last. */
  readonly endpoints: readonly string[];
  readonly certificate: Certificate | undefined;
}

/** Adds the flags of `AccessFlags` to a command. */
export function addAccessFlags(command: Command): Command {
  return command
    .option("--member <pod>", "connect only to this member")
    .option("--as-root", "use the operator's certificate, which is the user root")
    .option(
      "--secret <name>",
      "use the certificate in this Secret, such as an EtcdUser's (default: CLUSTER-connection)",
    );
}

/** Reads a certificate and forwards a port to each member. */
export async function clientAccess(session: Session, cluster: EtcdCluster, flags: AccessFlags): Promise<ClientAccess> {
  const pods = selectPods(cluster, await session.pods(cluster.metadata.name), flags.member);
  const certificate = await readCertificate(session, cluster, flags);
  const forwards = await forwardPorts(session, pods, PORTS.client);
  if (forwards.open.length === 0) {
    forwards[Symbol.dispose]();
    const advice = `no member is running: see "kubectl kvorum status ${cluster.metadata.name}"`;
    throw new PluginError(forwards.failures[0] ?? advice);
  }
  for (const failure of forwards.failures) session.printNote(`warning: ${failure}`);
  const endpoints = forwards.open.map(({ port }) => hostUrl("127.0.0.1", port, certificate !== undefined));
  return { endpoints, certificate, [Symbol.dispose]: forwards[Symbol.dispose] };
}

/** Returns advice to append to an error that authentication may have caused. */
export function loginAdvice(
  { metadata: { name }, status }: EtcdCluster,
  { asRoot, secret, flagPrefix = "--" }: AccessFlags,
): string | undefined {
  if (status?.auth?.enabled !== true || asRoot) return undefined;
  const remedy =
    secret === undefined
      ? `pass ${flagPrefix}as-root, or ${flagPrefix}secret with an EtcdUser's Secret`
      : `give the EtcdUser of the Secret ${secret} that permission, or pass ${flagPrefix}as-root instead of ${flagPrefix}secret`;
  return `${name} has authentication on: if the request was denied, ${remedy}`;
}

/**
 * Selects the pods to connect to, followers first and damaged members last. A pod that is not ready is used only if
 * `member` names it, or if no pod is ready.
 */
function selectPods(
  cluster: EtcdCluster,
  pods: readonly MemberPod[],
  member: string | undefined,
): readonly MemberPod[] {
  if (member !== undefined) {
    const named = pods.filter(({ metadata }) => metadata.name === member);
    if (named.length > 0) return named;
    throw new PluginError(`${cluster.metadata.name} has no pod ${member}: set --member to a pod that "status" lists`);
  }
  const ready = pods.filter(({ status }) => isTrue(status?.conditions as never, "Ready"));
  const { leader, members = [] } = cluster.status ?? {};
  const rank = ({ metadata }: MemberPod): number =>
    members.some(({ name, damage }) => name === metadata.name && damage) ? 2 : Number(metadata.name === leader);
  return (ready.length > 0 ? ready : pods).toSorted((a, b) => rank(a) - rank(b));
}

/** Reads the certificate that the flags choose. A cluster without TLS needs none. */
export async function readCertificate(
  session: Session,
  { metadata, status }: EtcdCluster,
  { asRoot, secret, flagPrefix = "--" }: AccessFlags,
): Promise<Certificate | undefined> {
  if (asRoot && secret !== undefined)
    throw new PluginError(`pass ${flagPrefix}as-root or ${flagPrefix}secret, not both`);
  if ((status?.tls?.mode ?? "Disabled") === "Disabled") return undefined;
  const name = secret ?? certificateSecretName(metadata.name, asRoot ? "Operator" : "Connection");
  const data = (await session.client.find(secretKind, session.key(name)))?.data ?? {};
  const [ca, cert, key] = ["ca.crt", "tls.crt", "tls.key"].map((file) => secretBytes(data, file));
  if (ca?.length && cert?.length && key?.length) return { ca, cert, key };
  throw new PluginError(
    `there is no Secret ${name} with ca.crt, tls.crt and tls.key: name another with ${flagPrefix}secret, or pass ${flagPrefix}as-root`,
  );
}
