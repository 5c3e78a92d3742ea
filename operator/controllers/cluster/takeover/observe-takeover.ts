import { presentedName } from "../../../certificates/presented-chain.ts";
import { isAuthEnabled } from "../../../etcd/authentication.ts";
import type { MemberClient } from "../../../etcd/endpoint-clients.ts";
import { toEtcdResult } from "../../../etcd/etcd-failure.ts";
import { isLoginRefusal } from "../../../etcd/external-etcd.ts";
import { memberHealth } from "../../../etcd/member-health.ts";
import { listMembers } from "../../../etcd/member-operations.ts";
import { namespaceUrl } from "../../../etcd/namespace-url.ts";
import { probeTls } from "../../../etcd/probe-tls.ts";
import type { Member, Pod } from "../../../plan/cluster/observation.ts";
import { IMPORT_ADVICE } from "../../../plan/cluster/takeover/check-source.ts";
import type { SourceMember, TakeOver } from "../../../plan/cluster/takeover/observed-takeover.ts";
import { quotaBytes } from "../../../resources/pod/server-arguments.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { requestedTakeOver, takeOverTls } from "../../../types/cluster/takeover-state.ts";
import { isTakingOver, type TakeOverSpec } from "../../../types/cluster-spec/takeover-schema.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { clusterPeers } from "../cluster-clients.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import { observedMembers, peerEndpoint } from "../observe/probe-members.ts";
import { checkSourceTls } from "./check-source-tls.ts";
import { sourceAccess, type SourceAccess } from "./source-access.ts";
import type { ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";

const CREDENTIALS_ADVICE =
  "spec.bootstrap.takeOver.userSecretRef needs the password of a user with the role root, or tlsSecretRef the certificate of one";

/**
 * The observed state of a takeover, in which an EtcdCluster's members replace those of a running etcd (the source). It
 * includes the member list with the state of the source's members, and the clients that reach them.
 */
export interface ObservedTakeOver {
  readonly takeOver: TakeOver;
  readonly members: readonly Member[] | undefined;
  readonly clientAt?: SourceAccess["clientAt"];
}

/**
 * Observes the takeover. Returns undefined unless one is requested or in progress. `ownMemberList` is the member list,
 * if one of this cluster's own members has returned it.
 */
export async function observeTakeOver(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
  ownMemberList: readonly Member[] | undefined,
): Promise<ObservedTakeOver | undefined> {
  const { metadata, spec, status } = cluster;
  const request = requestedTakeOver(cluster);
  if (!request) return undefined;
  const hasBegun = isTakingOver(status);
  const tls = takeOverTls(cluster);
  const settings = {
    goal: request.goal,
    hasBegun,
    release: objects.settings.compatibility,
    quotaBytes: quotaBytes(spec),
    hasTlsMode: spec.tls?.mode !== undefined,
    ...(tls && { tls }),
  };
  const isIdle =
    !hasBegun && (request.goal === "GiveBack" || spec.replicas === 0 || metadata.deletionTimestamp !== undefined);
  if (isIdle) return { takeOver: settings, members: undefined };
  const access = await sourceAccess(dependencies, cluster, request);
  const listed = ownMemberList ?? (await listSourceMembers(access, cluster, request));
  const probed =
    typeof listed === "string"
      ? undefined
      : await Promise.all(listed.map((member) => probeSourceMember(access, cluster, member)));
  // The endpoints may point to a different cluster than when the takeover began.
  const isOtherCluster = hasBegun && !ownMemberList && !probed?.some(({ source }) => source?.kind === "Running");
  const listProblem =
    typeof listed === "string" ? listed : isOtherCluster ? "no member of the recorded cluster responds" : undefined;
  const problem = access.problem ?? listProblem;
  const checks = hasBegun
    ? await observeBorrowedName(dependencies, cluster, objects, probed)
    : probed && (await checkSource(dependencies, cluster, request, access, probed));
  return {
    takeOver: { ...settings, ...checks, ...(problem !== undefined && { accessProblem: problem }) },
    members: isOtherCluster ? undefined : probed,
    clientAt: access.clientAt,
  };
}

/** Runs the checks that precede a takeover. It tests TLS only if every member has usable URLs and responds. */
async function checkSource(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  request: TakeOverSpec,
  access: SourceAccess,
  members: readonly Member[],
): Promise<Partial<TakeOver>> {
  const isUsable = members.every((member) => member.hasNamespacePeerUrls && member.source?.kind === "Running");
  const source = { request, members, certificates: access.certificates };
  return {
    ...(await checkSourceAuth(access, members)),
    ...(isUsable && (await checkSourceTls(dependencies, cluster, source))),
  };
}

/** Once the source has no members left, finds the pods that still present the common name that they borrowed from it. */
async function observeBorrowedName(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pods }: ClusterObjects,
  members: readonly Member[] | undefined,
): Promise<Pick<TakeOver, "podsWithBorrowedName">> {
  const borrowedName = takeOverTls(cluster)?.commonName;
  if (borrowedName === undefined || members?.every(({ ordinal }) => ordinal !== undefined) !== true) return {};
  const names = await Promise.all(
    pods.map(async ({ pod }) => {
      const url = peerEndpoint(pod);
      const probe = url === undefined ? undefined : await probeTls(clusterPeers(dependencies, cluster), url, {});
      return probe && presentedName(probe.chain) === borrowedName ? [pod.metadata.name] : [];
    }),
  );
  return { podsWithBorrowedName: names.flat() };
}

/**
 * Returns a client for the source's leader during a takeover. With authentication enabled, some etcd releases refuse a
 * promotion that a follower forwards.
 *
 * If the source has no healthy leader and this cluster has no healthy voter, it returns a client for any healthy member
 * of the source. Otherwise it returns undefined.
 */
export function sourceClient(
  { members = [], clientAt }: ObservedTakeOver,
  pods: readonly Pod[],
): MemberClient | undefined {
  const healthy = members.flatMap(({ source }) => (source?.kind === "Running" && source.healthy ? [source] : []));
  const hasHealthyOwnVoter = pods.some(
    ({ process }) => process.kind === "Running" && process.healthy && !process.isLearner,
  );
  const chosen = healthy.find(({ isLeader }) => isLeader) ?? (hasHealthyOwnVoter ? undefined : healthy[0]);
  return chosen && clientAt?.(chosen.clientUrl);
}

/** Returns the source's member list, or a message that explains why it is unavailable. */
async function listSourceMembers(
  { clientAt, tlsProblem }: SourceAccess,
  { metadata, status }: EtcdCluster,
  { endpoints }: TakeOverSpec,
): Promise<readonly Member[] | string> {
  const invalidUrl = endpoints.find((url) => namespaceUrl(url, metadata.namespace) === undefined);
  if (invalidUrl !== undefined) return `${invalidUrl} is not the URL of a Service in this namespace: ${IMPORT_ADVICE}`;
  const recorded = isTakingOver(status) ? (status?.takeOver?.members ?? []).map(({ clientURL }) => clientURL) : [];
  // Each URL has its own client, because each may have its own name in a certificate.
  const urls = [...recorded, ...endpoints];
  const results = await Promise.all(urls.map((url) => listMembers(clientAt(url))));
  let message = "";
  for (const result of results) {
    if (result.ok) return observedMembers(metadata, result.value);
    message = result.failure.message;
  }
  const url = urls.at(-1) ?? "";
  if (isLoginRefusal(message)) return `cannot query ${url} (${message}): ${CREDENTIALS_ADVICE}`;
  const problem = await tlsProblem(url);
  return problem === undefined ? `cannot query ${url} (${message})` : `${url} ${problem}`;
}

async function probeSourceMember(
  { clientAt, tlsProblem }: SourceAccess,
  { metadata: { namespace }, status }: EtcdCluster,
  member: Member,
): Promise<Member> {
  if (member.ordinal !== undefined) return member;
  const { peerUrls = [], clientUrls = [], id } = member;
  const hasNamespacePeerUrls = peerUrls.every((url) => namespaceUrl(url, namespace) !== undefined);
  // A URL with the host of a peer URL comes first, because it leads to this member alone.
  const peerHosts = peerUrls.map((url) => URL.parse(url)?.hostname);
  const rank = (url: string): number => Number(!peerHosts.includes(new URL(url).hostname));
  const urls = clientUrls.filter((url) => namespaceUrl(url, namespace)).toSorted((a, b) => rank(a) - rank(b));
  let source: SourceMember =
    urls.length === 0 && clientUrls.length > 0
      ? {
          kind: "Unusable",
          message: `has no client URL in this namespace (${clientUrls.join(",")}): ${IMPORT_ADVICE}`,
        }
      : { kind: "Silent", message: "does not respond" };
  // Try every client URL and check the member ID, because a member may also advertise a Service that routes to other
  // members.
  for (const [index, clientUrl] of urls.entries()) {
    const health = await memberHealth({ client: clientAt(clientUrl), peerUrl: "", version: "" });
    if (
      health.kind === "Running" &&
      health.memberId === id &&
      health.clusterId === (status?.clusterID ?? health.clusterId)
    )
      return { ...member, hasNamespacePeerUrls, source: { ...health, clientUrl } };
    if (index > 0 || health.kind === "Running") continue;
    // A member whose login or TLS fails is still running, and must not be removed as if it had stopped.
    const isRefused = health.kind === "LoginRequired" || isLoginRefusal(health.message);
    const message = isRefused ? `refuses the login: ${CREDENTIALS_ADVICE}` : await tlsProblem(clientUrl);
    if (message !== undefined) source = { kind: "Unusable", message };
  }
  return { ...member, hasNamespacePeerUrls, source };
}

/**
 * Checks whether the source has authentication enabled, and whether the credentials allow changes to its membership.
 */
async function checkSourceAuth(
  { clientAt }: SourceAccess,
  members: readonly Member[],
): Promise<Pick<TakeOver, "hasAuth" | "accessProblem">> {
  const [url] = members.flatMap(({ source }) => (source?.kind === "Running" ? [source.clientUrl] : []));
  if (url === undefined) return {};
  const client = clientAt(url);
  const rootAccessCheck = await toEtcdResult("listing the users", client.auth.userList({}));
  const enabled = rootAccessCheck.ok ? await isAuthEnabled(client) : rootAccessCheck;
  if (enabled.ok) return { hasAuth: enabled.value };
  const { message } = enabled.failure;
  return {
    accessProblem: isLoginRefusal(message) ? `the etcd refuses the login (${message}): ${CREDENTIALS_ADVICE}` : message,
  };
}
