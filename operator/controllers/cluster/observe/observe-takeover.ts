import { secretText } from "../../../certificates/secret-data.ts";
import { isAuthEnabled } from "../../../etcd/authentication.ts";
import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
import { toEtcdResult } from "../../../etcd/etcd-failure.ts";
import { isLoginRefusal } from "../../../etcd/external-etcd.ts";
import { memberHealth } from "../../../etcd/member-health.ts";
import { listMembers } from "../../../etcd/member-operations.ts";
import { namespaceUrl } from "../../../etcd/namespace-url.ts";
import type { Member, Pod } from "../../../plan/cluster/observation.ts";
import type { SourceMember, TakeOver } from "../../../plan/cluster/takeover/observed-takeover.ts";
import { quotaBytes } from "../../../resources/pod/server-arguments.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { isTakingOver, type TakeOverSpec } from "../../../types/cluster-spec/takeover-schema.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { externalSecret } from "../../external-secret.ts";
import { observedMembers } from "./probe-members.ts";

const CREDENTIALS_ADVICE = "spec.bootstrap.takeOver.userSecretRef needs the password of a user with the role root";

/**
 * The observed state of a takeover, in which an EtcdCluster's members replace those of a running etcd (the source). It
 * includes the member list with the state of the source's members, and the clients that reach them.
 */
export interface ObservedTakeOver {
  readonly takeOver: TakeOver;
  readonly members: readonly Member[] | undefined;
  readonly clients: MemberClients;
}

/**
 * Observes the takeover. Returns undefined unless one is requested or in progress. `ownMemberList` is the member list,
 * if one of this cluster's own members has returned it.
 */
export async function observeTakeOver(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  ownMemberList: readonly Member[] | undefined,
): Promise<ObservedTakeOver | undefined> {
  const { metadata, spec, status } = cluster;
  const request = spec.bootstrap?.takeOver;
  const hasBegun = isTakingOver(status);
  // An in-place restore removes the cluster ID temporarily.
  const hasOwnData =
    status?.clusterID !== undefined || status?.takeOver?.phase === "Finished" || status?.restoring !== undefined;
  if (!request || (!hasBegun && (hasOwnData || spec.bootstrap?.adopt !== undefined))) return undefined;
  const settings = {
    goal: request.goal,
    hasBegun,
    release: spec.server.compatibility ?? "v3.6",
    quotaBytes: quotaBytes(spec),
    hasTlsMode: spec.tls?.mode !== undefined,
  };
  const isIdle =
    !hasBegun && (request.goal === "GiveBack" || spec.replicas === 0 || metadata.deletionTimestamp !== undefined);
  if (isIdle) return { takeOver: settings, members: undefined, clients: dependencies.members };
  const { clients, problem: secretProblem } = await clientsWithCredentials(dependencies, metadata.namespace, request);
  const listed = ownMemberList ?? (await listSourceMembers(clients, cluster, request));
  const probed =
    typeof listed === "string"
      ? undefined
      : await Promise.all(listed.map((member) => probeSourceMember(clients, cluster, member)));
  // The endpoints may point to a different cluster than when the takeover began.
  const isOtherCluster = hasBegun && !ownMemberList && !probed?.some(({ source }) => source?.kind === "Running");
  const listProblem =
    typeof listed === "string" ? listed : isOtherCluster ? "no member of the recorded cluster responds" : undefined;
  const auth = hasBegun || !probed ? {} : await checkSourceAuth(clients, probed);
  const problem = secretProblem ?? listProblem;
  return {
    takeOver: { ...settings, ...auth, ...(problem !== undefined && { accessProblem: problem }) },
    members: isOtherCluster ? undefined : probed,
    clients,
  };
}

/**
 * Returns a client for the source's leader during a takeover. With authentication enabled, some etcd releases refuse a
 * promotion that a follower forwards.
 *
 * If the source has no healthy leader and this cluster has no healthy voter, it returns a client for any healthy member
 * of the source. Otherwise it returns undefined.
 */
export function sourceClient(
  { members = [], clients }: ObservedTakeOver,
  pods: readonly Pod[],
): ReturnType<MemberClients["clientFor"]> | undefined {
  const healthy = members.flatMap(({ source }) => (source?.kind === "Running" && source.healthy ? [source] : []));
  const hasHealthyOwnVoter = pods.some(
    ({ process }) => process.kind === "Running" && process.healthy && !process.isLearner,
  );
  const chosen = healthy.find(({ isLeader }) => isLeader) ?? (hasHealthyOwnVoter ? undefined : healthy[0]);
  return chosen && clients.clientFor(chosen.clientUrl);
}

/**
 * Returns clients with the source's credentials. If the Secret is missing, the operator continues without credentials,
 * because uninstalling the source may have deleted the Secret.
 */
async function clientsWithCredentials(
  dependencies: ControllerDependencies,
  namespace: string,
  { userSecretRef, passwordKey }: TakeOverSpec,
): Promise<{ readonly clients: MemberClients; readonly problem?: string }> {
  if (!userSecretRef) return { clients: dependencies.members };
  const secret = await externalSecret(dependencies, namespace, userSecretRef.name);
  if (!("data" in secret)) return { clients: dependencies.members, problem: secret.message };
  const [name = "root", password] = ["username", passwordKey].map((key) =>
    Object.hasOwn(secret.data, key) ? secretText(secret.data, key)?.replace(/\r?\n$/, "") : undefined,
  );
  if (password !== undefined) return { clients: dependencies.members.withLogin({ name, password }) };
  const problem = `the Secret ${userSecretRef.name} has no key ${passwordKey}: set spec.bootstrap.takeOver.passwordKey`;
  return { clients: dependencies.members, problem };
}

/** Returns the source's member list, or a message that explains why it is unavailable. */
async function listSourceMembers(
  clients: MemberClients,
  { metadata, status }: EtcdCluster,
  { endpoints }: TakeOverSpec,
): Promise<readonly Member[] | string> {
  const invalidUrl = endpoints.find((url) => namespaceUrl(url, metadata.namespace) === undefined);
  if (invalidUrl !== undefined)
    return `${invalidUrl} is not a plain URL of a Service in this namespace: use "kubectl kvorum import" instead`;
  const recorded = isTakingOver(status) ? (status?.takeOver?.members ?? []).map(({ clientURL }) => clientURL) : [];
  const urls = [...recorded, ...endpoints].flatMap((url) => namespaceUrl(url, metadata.namespace) ?? []);
  const listed = await listMembers(clients.clientFor(...urls));
  if (listed.ok) return observedMembers(metadata, listed.value);
  const { message } = listed.failure;
  return `cannot query ${urls.at(-1) ?? ""} (${message})${isLoginRefusal(message) ? `: ${CREDENTIALS_ADVICE}` : ""}`;
}

async function probeSourceMember(
  clients: MemberClients,
  { metadata: { namespace }, status }: EtcdCluster,
  member: Member,
): Promise<Member> {
  if (member.ordinal !== undefined) return member;
  const { peerUrls = [], clientUrls = [], id } = member;
  const hasNamespacePeerUrls = peerUrls.every((url) => namespaceUrl(url, namespace) !== undefined);
  const urls = clientUrls.flatMap((url) => namespaceUrl(url, namespace) ?? []);
  let source: SourceMember =
    urls.length === 0 && clientUrls.length > 0
      ? {
          kind: "Unusable",
          message: `has no plain client URL in this namespace (${clientUrls.join(",")}): use "kubectl kvorum import" instead`,
        }
      : { kind: "Silent", message: "does not respond" };
  // Try every client URL and check the member ID, because a member may also advertise a Service that routes to other
  // members.
  for (const [index, clientUrl] of urls.entries()) {
    const health = await memberHealth({ client: clients.clientFor(clientUrl), peerUrl: "", version: "" });
    if (
      health.kind === "Running" &&
      health.memberId === id &&
      health.clusterId === (status?.clusterID ?? health.clusterId)
    )
      return { ...member, hasNamespacePeerUrls, source: { ...health, clientUrl } };
    const isRefused =
      health.kind === "LoginRequired" || (health.kind === "Unreachable" && isLoginRefusal(health.message));
    if (isRefused && index === 0) source = { kind: "Unusable", message: `refuses the login: ${CREDENTIALS_ADVICE}` };
  }
  return { ...member, hasNamespacePeerUrls, source };
}

/**
 * Checks whether the source has authentication enabled, and whether the credentials allow changes to its membership.
 */
async function checkSourceAuth(
  clients: MemberClients,
  members: readonly Member[],
): Promise<Pick<TakeOver, "hasAuth" | "accessProblem">> {
  const urls = members.flatMap(({ source }) => (source?.kind === "Running" ? [source.clientUrl] : []));
  if (urls.length === 0) return {};
  const client = clients.clientFor(...urls);
  const rootAccessCheck = await toEtcdResult("listing the users", client.auth.userList({}));
  const enabled = rootAccessCheck.ok ? await isAuthEnabled(client) : rootAccessCheck;
  if (enabled.ok) return { hasAuth: enabled.value };
  const { message } = enabled.failure;
  return {
    accessProblem: isLoginRefusal(message) ? `the etcd refuses the login (${message}): ${CREDENTIALS_ADVICE}` : message,
  };
}
