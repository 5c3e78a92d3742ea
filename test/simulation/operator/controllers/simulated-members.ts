import { hash, X509Certificate } from "node:crypto";
import type { EtcdRelease } from "#/operator/resources/pod/etcd-release.ts";
import type { EndpointClients } from "#/operator/etcd/endpoint-clients.ts";
import type { PeerResponse } from "#/operator/etcd/peer-request.ts";
import type { Permit, SignedPermit } from "#/operator/etcd/permit.ts";
import type { CompactionHold } from "#/operator/types/cluster/compaction-hold.ts";
import { hexId, parseHexId, type HexId } from "#/operator/types/hex-id.ts";
import type { AuthStore } from "#/server/state/auth/auth-store.ts";
import { faultStatus } from "#/server/lib/rpc/fault-status.ts";
import { REVISION_BUMP } from "#/operator/types/restore/restored-marker.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { SimulatedFaults } from "./simulated-faults.ts";
import { replicate } from "./simulated-replication.ts";
import { InvariantViolation, SimulatedRaft } from "./simulated-raft.ts";
import { SimulatedSpace } from "./simulated-space.ts";
import { authHandlers } from "#/test/support/operator/auth-handlers.ts";

/** The index up to which every member has committed and applied its log. */
export const APPLIED_INDEX = 10;

/** The contents of a volume. */
export interface Disk {
  readonly claimUid: string;
  /**
   * The permit that a pod has accepted for this volume. A permit is the operator's signed, single-use permission to
   * start a member.
   */
  permit?: Permit;
  /** The member whose data the volume holds. */
  memberId?: HexId;
  /** The cluster whose log that member follows. An older copy of a cluster has the same ID, but is another one. */
  raft?: SimulatedRaft | undefined;
  /** The writes that the volume holds. */
  history?: readonly number[];
  /** How many of the last of them the member has logged, but not applied. */
  unappliedWrites?: number;
  /** The term of the last entry in the log. */
  logTerm?: number;
  /** Whether Jobs fail to read the volume. */
  isUnreadable?: boolean;
  /** How many of the last writes a Job's snapshot lacks. With 0 it has them all, but they may be wrong. */
  tornWrites?: number;
  /** The snapshot that a Job has restored to the volume. Its data takes effect with the permit. */
  snapshot?: { readonly history: readonly number[] };
  /** Whether the member has found that it has writes that its primary lacks. */
  isDiverged?: boolean;
  /** The format of the data directory. It rises when a pod with a newer image starts. */
  dataFormat?: number;
  /** The number of entries in the WAL that the member has not applied, because it does not know of their commit. */
  unappliedEntries?: number;
  /** The last request to hold automatic compaction that the member has accepted. */
  compactionHold?: CompactionHold;
  isDamaged?: boolean;
  /** Whether the damage keeps the member from starting. */
  refusesToStart?: boolean;
  /** Whether a restore has written data to the volume. */
  isRestored?: boolean;
  /**
   * The incarnation that the volume's contents belong to. An incarnation is a cluster's data from its creation or an
   * in-place restore until the next such restore.
   */
  incarnation?: string;
  /** The incarnation for which an in-place restore has prepared data next to the existing data. */
  preparedFor?: string | undefined;
  /** Whether that data is the member's own, for a failover in place. */
  isPromoted?: boolean;
  /** The revision at which that data starts. */
  preparedRevision?: number;
  /** The users of restored data that has a permit. */
  users?: AuthStore | undefined;
}

/** Returns the revision of the member on this volume. */
export const revisionOf = ({ raft, history = [] }: Disk): number => (raft?.revisionOffset ?? 0) + history.length;

/** Returns the writes that the member on this volume serves. */
export const appliedHistory = ({ history = [], unappliedWrites = 0 }: Disk): readonly number[] =>
  history.slice(0, history.length - unappliedWrites);

/** Returns the end of the log on this volume. */
export const lastEntry = ({ history = [], unappliedEntries = 0, logTerm = 1 }: Disk) => ({
  index: APPLIED_INDEX + history.length + unappliedEntries,
  term: logTerm,
});

/** The running process of a pod. */
export interface PodProcess {
  readonly podUid: string;
  readonly podName: string;
  readonly ip: string;
  readonly cluster: string;
  /** The incarnation whose data the process serves. */
  readonly clusterUid: string;
  readonly disk: Disk;
  readonly image: string;
  readonly holdsUntilJump?: boolean;
  readonly release: EtcdRelease;
  readonly quotaBytes: number;
  readonly site: { readonly peerNames: readonly string[]; readonly autoCompaction: string };
  /** The mounted policy file, if there is one. */
  readonly policy?: { file: string | undefined; error?: string | undefined };
}

const NAMESPACE = "ns";
const FIELDS_OF_REPLACED_DATA = [
  "memberId",
  "raft",
  "isDiverged",
  "isPromoted",
  "preparedFor",
  "unappliedWrites",
  "unappliedEntries",
  "logTerm",
  "isUnreadable",
  "tornWrites",
];
/** A member whose image has this string in its name waits neither for a revision jump nor for the archive, as the last release. */
export const IMAGE_WITHOUT_HOLD = "nohold";

/**
 * Simulates everything that the operator can query from members: the pods' processes, their disks and their Raft state.
 */
export class SimulatedMembers {
  /** Raft state by incarnation. Until the first in-place restore, the incarnation is the UID of the EtcdCluster. */
  readonly rafts = new Map<string, SimulatedRaft>();
  /** Disks by claim UID. */
  readonly disks = new Map<string, Disk>();
  /** Processes by IP address. */
  readonly processes = new Map<string, PodProcess>();
  /** The names of all calls that were made to members. */
  readonly calls: string[] = [];
  /** The names of the pods whose peer port the operator cannot reach, although they run. */
  readonly hiddenFromOperator = new Set<string>();
  /** The pods that only the other site's operator cannot reach. */
  readonly hiddenFromPartner = new Set<string>();
  readonly #operatorReports = new WeakMap<PodProcess, { readonly text: string; readonly atMs: number }>();
  readonly space = new SimulatedSpace();
  readonly faults = new SimulatedFaults();
  /** The members of an existing etcd that an EtcdCluster takes over, by host. */
  readonly source = new Map<string, { id: HexId; raft: SimulatedRaft; isUp: boolean }>();
  /** The TLS of that etcd: the certificate that it serves, and the only common name that it accepts, if any. */
  sourceTls: { certificate: X509Certificate; allowedName?: string } | undefined;
  /** What waiting pods report about their calls to that etcd. */
  peerChecks: readonly object[] | undefined;
  /** Returns the certificate that a pod presents. */
  podCertificate: (podName: string) => X509Certificate | undefined = () => undefined;
  /** The state that the archiver reports, if a test runs one. */
  archiverState: object | undefined;
  /** Why a pod fails to promote its volume. */
  promotionError: string | undefined;
  /** Runs before a pod uses a permit. */
  onPermit: ((process: PodProcess, permit: Permit) => void) | undefined;
  /** Returns the users in the restored data for which a pod gets its permit. Without it, there are none. */
  restoredUsers: ((process: PodProcess) => AuthStore) | undefined;
  readonly #nowMs: () => number;
  readonly #promotions = new WeakMap<PodProcess, { state: string; error?: string; revision?: number }>();
  #raftCount = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  processOf(podUid: string): PodProcess | undefined {
    return [...this.processes.values()].find((process) => process.podUid === podUid);
  }

  raftOf({ disk, clusterUid }: PodProcess): SimulatedRaft | undefined {
    return disk.incarnation === clusterUid ? (disk.raft ?? this.rafts.get(clusterUid)) : undefined;
  }

  get allRafts(): readonly SimulatedRaft[] {
    return [...new Set([...this.rafts.values(), ...this.disks.values().flatMap(({ raft }) => (raft ? [raft] : []))])];
  }

  /** Checks whether the pod's member is a voter in a cluster that serves requests. */
  isReady(podUid: string): boolean {
    const process = this.processOf(podUid);
    const raft = process && this.raftOf(process);
    const member = process?.disk.memberId === undefined ? undefined : raft?.find(process.disk.memberId);
    return (
      member !== undefined && !raft.isPlainLearner(member.id) && raft.serves(member.id) && this.faults.isReady(process)
    );
  }

  /** Checks whether the pod's member refuses all clients but the operator. */
  isHeld(process: PodProcess): boolean {
    const hold = process.holdsUntilJump ? "Always" : holdOf(process);
    return hold === "Always" || (hold === "WithAuth" && this.raftOf(process)?.isAuthEnabled === true);
  }

  /** Executes the members' next background event, and returns its description. */
  step(): string | undefined {
    for (const raft of this.allRafts) {
      const event = raft.step();
      if (event !== undefined) return event;
    }
    for (const process of this.processes.values()) if (this.#usePermit(process)) return `${process.podName} starts`;
    return this.#finishPromotion() ?? replicate(this) ?? this.space.step() ?? this.faults.step();
  }

  /** The clients through which the operator calls the members. */
  get clients(): EndpointClients {
    const clientFor = (...endpoints: readonly string[]): object => this.#client(endpoints);
    const secured = (...endpoints: readonly string[]): object => this.#client(endpoints, true);
    const clients = {
      clientFor,
      withTls: () => ({ clientFor: secured }),
      withCredentials: (tls) => ({
        clientFor: (...endpoints) => this.#client(endpoints, tls?.cert !== undefined),
      }),
      close: () => {},
    };
    return clients as unknown as EndpointClients;
  }

  /** Handles a request to a pod's peer port. */
  readonly requestPeer = async (url: string, { body, tls, inspectServer }): Promise<PeerResponse> => {
    const { hostname, pathname } = new URL(url);
    if (pathname === "/state" && this.archiverState) return json(200, this.archiverState);
    if (this.sourceTls && this.#sourceAt(hostname)) return this.#handshakeWithSource(tls, inspectServer);
    const process = this.#processAt(hostname);
    this.calls.push(pathname.split("/").at(-1) ?? "");
    if (!process || this.hiddenFromOperator.has(process.podName))
      throw Object.assign(new Error(`connect ECONNREFUSED ${hostname}`), { code: "ECONNREFUSED" });
    inspectServer?.([this.podCertificate(process.podName).raw]);
    switch (pathname) {
      case "/kvorum/v1/identity":
        return json(200, { ...this.#identity(process), operatorReport: this.#operatorReport(process) });
      case "/kvorum/v1/report":
        this.#operatorReports.set(process, { text: body, atMs: this.#nowMs() });
        return json(200, {});
      case "/kvorum/v1/permit":
        return this.#acceptPermit(process, JSON.parse(body ?? "") as SignedPermit);
      case "/kvorum/v1/verify":
        return json(200, this.faults.verify(process, JSON.parse(body).request));
      case "/kvorum/v1/promote":
        return this.#beginPromotion(process, JSON.parse(body));
      case "/kvorum/v1/admit":
        return this.#admit(process, JSON.parse(body));
      case "/kvorum/v1/compaction-hold":
        return this.#holdCompaction(process, JSON.parse(body));
      case "/version":
        return json(200, { etcdserver: "3.6.0", etcdcluster: "3.6.0", kvorum: "0.2.0" });
      default:
        return json(404, {});
    }
  };

  #operatorReport(process: PodProcess): object | undefined {
    const report = this.#operatorReports.get(process);
    return report && { text: report.text, ageMs: this.#nowMs() - report.atMs };
  }

  /** Returns the hold on automatic compaction that applies to the pod's member. */
  compactionHoldOf(process: PodProcess): Partial<CompactionHold> {
    const { etcdClusterId, sequence = 0, revision, partnerRevision } = process.disk.compactionHold ?? {};
    return etcdClusterId === this.raftOf(process)?.clusterId ? { sequence, revision, partnerRevision } : { sequence };
  }

  #holdCompaction(process: PodProcess, { payload }: SignedPermit): PeerResponse {
    const hold = JSON.parse(Buffer.from(payload, "base64").toString()) as CompactionHold;
    if (hold.podUid !== process.podUid || hold.sequence <= this.compactionHoldOf(process).sequence)
      return json(409, { error: "the request is old, or for another pod" });
    process.disk.compactionHold = hold;
    return json(200, {});
  }

  #admit({ clusterUid, disk, image }: PodProcess, request): PeerResponse {
    if (image.includes(IMAGE_WITHOUT_HOLD)) return json(404, {});
    if (request.clusterUid !== clusterUid) return json(409, { error: "this pod has other data" });
    disk.permit = { ...disk.permit, holdsClients: undefined };
    return json(200, {});
  }

  #beginPromotion(process: PodProcess, { memberId, etcdClusterId, seenRevision, bumpRevision }): PeerResponse {
    const { disk } = process;
    if (this.raftOf(process) || disk.memberId !== memberId || disk.raft?.clusterId !== etcdClusterId)
      return json(409, { error: "the volume does not hold that member" });
    this.#promotions.set(process, {
      state: "Running",
      revision: Math.max(revisionOf(disk), seenRevision) + bumpRevision,
    });
    return json(200, {});
  }

  #finishPromotion(): string | undefined {
    const process = this.processes.values().find((other) => this.#promotions.get(other)?.state === "Running");
    if (!process) return undefined;
    const { revision: preparedRevision } = this.#promotions.get(process);
    this.#promotions.delete(process);
    if (this.promotionError !== undefined)
      this.#promotions.set(process, { state: "Failed", error: this.promotionError });
    else Object.assign(process.disk, { preparedFor: process.clusterUid, isPromoted: true, preparedRevision });
    return `${process.podName} has tried to promote its volume`;
  }

  #handshakeWithSource({ cert }, inspectServer): PeerResponse {
    const { certificate, allowedName } = this.sourceTls;
    inspectServer([certificate.raw]);
    if (!cert || (allowedName !== undefined && new X509Certificate(cert).subject !== `CN=${allowedName}`))
      throw new Error("ssl/tls alert bad certificate");
    return json(200, {});
  }

  /** Only the operator of the other site calls a pod by its name. */
  #processAt(hostname: string): PodProcess | undefined {
    if (this.processes.has(hostname) || this.allRafts.some(({ isCut }) => isCut)) return this.processes.get(hostname);
    const reachable = this.processes.values().filter(({ podName }) => !this.hiddenFromPartner.has(podName));
    return reachable.find(({ podName, cluster }) => hostname === `${podName}.${cluster}-peers.ns.svc`);
  }

  #sourceAt(hostname: string) {
    return [...this.source].find(([host, { isUp }]) => isUp && `.${host}`.endsWith(`.${hostname}`))?.[1];
  }

  #identity(process: PodProcess): object {
    const { podName: name, podUid, clusterUid, disk } = process;
    const base = {
      podName: name,
      podUid,
      clusterUid,
      diverged: disk.isDiverged,
      promotion: this.#promotions.get(process),
    };
    const { memberId, permit } = disk;
    if (hasPreparedRestore(process)) {
      const { preparedRevision: revision } = disk;
      const lackedRevisions = revision - REVISION_BUMP - revisionOf(disk);
      const promotion = disk.isPromoted && { state: "Prepared", revision, lackedRevisions };
      return { ...base, phase: "Waiting", volume: "Empty", promotion };
    }
    if (disk.incarnation !== undefined && disk.incarnation !== clusterUid)
      return { ...base, phase: "Waiting", volume: "Foreign", ...this.#formerOwner(disk) };
    if (memberId !== undefined) {
      const raft = this.raftOf(process);
      const isMember = raft?.find(memberId) !== undefined;
      const ids = { memberId, ...(raft && { etcdClusterId: raft.clusterId }) };
      return {
        ...base,
        phase: isMember ? "Running" : "Waiting",
        volume: "Owned",
        ...ids,
        ...(isMember && this.faults.report(process)),
        site: { ...process.site, ...raft?.siteOf(memberId) },
        dataFormat: disk.dataFormat ?? 1,
        lastEntry: lastEntry(disk),
        holdsClients: holdOf(process) && true,
        holdsUntilJump: process.holdsUntilJump || undefined,
        ...(isMember &&
          !process.image.includes(IMAGE_WITHOUT_HOLD) && { compactionHold: this.compactionHoldOf(process) }),
        space: this.space.report(memberId),
        policy: process.policy && {
          checksum: process.policy.file && hash("sha256", process.policy.file),
          error: process.policy.error,
        },
      };
    }
    const permittedMember = permit?.memberId === undefined ? {} : { memberId: permit.memberId };
    if (permit)
      return {
        ...base,
        phase: permit.podUid === podUid ? "Starting" : "Waiting",
        volume: "Granted",
        ...permittedMember,
      };
    return { ...base, phase: "Waiting", volume: "Empty", peerChecks: this.peerChecks };
  }

  /** Returns the identity fields that describe the volume's former owner. An adopting cluster needs them. */
  #formerOwner({ incarnation, memberId, raft }: Disk): object {
    return raft && memberId !== undefined
      ? { memberId, etcdClusterId: raft.clusterId, formerClusterUid: incarnation }
      : {};
  }

  /** Transfers the volume and its cluster's Raft state to the adopting EtcdCluster. */
  #adopt({ clusterUid, disk }: PodProcess, { formerClusterUid: former = "", memberId }: Permit): PeerResponse {
    if (disk.incarnation !== former || disk.memberId !== memberId)
      return json(409, { error: "the volume holds another member's data" });
    this.rafts.set(clusterUid, disk.raft);
    disk.incarnation = clusterUid;
    const hasRemainingDisks = [...this.disks.values()].some(({ incarnation }) => incarnation === former);
    if (!hasRemainingDisks) this.rafts.delete(former);
    return json(200, {});
  }

  #acceptPermit(process: PodProcess, { payload }: SignedPermit): PeerResponse {
    const { podUid, clusterUid, disk } = process;
    const permit = JSON.parse(Buffer.from(payload, "base64").toString()) as Permit;
    if (permit.podUid !== podUid) return json(409, { error: "the permit is for another pod" });
    if (permit.clusterUid !== clusterUid)
      return json(409, { error: "the permit is for another incarnation of the cluster" });
    this.onPermit?.(process, permit);
    if (permit.mode === "Restore") disk.users = this.restoredUsers?.(process);
    if (hasPreparedRestore(process) && permit.mode === "Restore") {
      if (disk.isPromoted) delete disk.snapshot;
      else disk.history = disk.snapshot.history;
      for (const field of FIELDS_OF_REPLACED_DATA) delete disk[field];
      Object.assign(disk, { permit, incarnation: clusterUid, isRestored: true });
      return json(200, {});
    }
    if (permit.mode === "Adopt") return this.#adopt(process, permit);
    if (disk.incarnation !== undefined && disk.incarnation !== clusterUid)
      return json(409, { error: "the volume belongs to another incarnation" });
    if (disk.memberId !== undefined) return json(409, { error: "the volume holds a member's data" });
    if (disk.permit?.podUid === podUid) return json(409, { error: "a permit was already accepted" });
    if ((permit.mode === "Restore") !== (disk.isRestored === true))
      return json(409, { error: `the permit is to ${permit.mode}, which does not match the volume's contents` });
    Object.assign(disk, { permit, incarnation: clusterUid });
    return json(200, {});
  }

  /** A seed can lose its disk before the operator sees it run. The snapshot is then restored again, above its revisions. */
  #supersedesLostSeed(earlier: SimulatedRaft, { preparedRevision = 0 }: Disk): boolean {
    const isLost = this.disks.values().every(({ raft }) => raft !== earlier);
    return isLost && earlier.revisionOffset > 0 && preparedRevision > earlier.revisionOffset + earlier.history.length;
  }

  /**
   * Bootstraps or joins the cluster with the pod's permit, and returns whether a member was started. A permit for a
   * member that was removed has no effect.
   */
  #usePermit({ podUid, podName: name, cluster, clusterUid, disk }: PodProcess): boolean {
    const { permit, memberId } = disk;
    if (!permit || memberId !== undefined || permit.podUid !== podUid || disk.incarnation !== clusterUid) return false;
    if (permit.mode !== "Join") {
      if (this.rafts.has(clusterUid) && !this.#supersedesLostSeed(this.rafts.get(clusterUid), disk))
        throw new InvariantViolation(`${name} bootstraps ${cluster} a second time`);
      disk.memberId = this.#bootstrap(clusterUid, permit.initialCluster[0].peerUrls[0]);
      const { history = disk.snapshot?.history ?? [], preparedRevision = history.length } = disk;
      const revisionOffset = preparedRevision - history.length;
      disk.raft = Object.assign(this.rafts.get(clusterUid), { history, revisionOffset });
      if (disk.users) Object.assign(disk.raft, { users: disk.users });
      return true;
    }
    const candidates = this.allRafts.filter((other) => other.find(permit.memberId));
    const raft = candidates.find(({ isServing }) => isServing) ?? candidates[0];
    const member = raft?.find(permit.memberId);
    if (!member || (member.isStandby && raft.isCut)) return false;
    this.rafts.set(clusterUid, raft);
    if (!member.isLearner || member.hasRun)
      throw new InvariantViolation(`${name} gets the ID of a member that has run`);
    member.hasRun = true;
    Object.assign(disk, { memberId: member.id, raft });
    return true;
  }

  /** Starts an etcd of `size` members, which the EtcdCluster with the given UID can take over. */
  startSource(clusterUid: string, size: number, scheme = "http"): SimulatedRaft {
    const hosts = Array.from({ length: size }, (_, index) => `etcd-${index}.etcd.${NAMESPACE}.svc`);
    const [first, ...others] = hosts.map((host) => `${scheme}://${host}.cluster.local:2380`);
    this.#bootstrap(clusterUid, first);
    const raft = this.rafts.get(clusterUid);
    for (const url of others)
      raft.members.push({ ...raft.members[0], id: hexId(BigInt(raft.members.length)), peerUrl: url });
    for (const [index, host] of hosts.entries())
      this.source.set(host, { id: raft.members[index].id, raft, isUp: true });
    return raft;
  }

  #bootstrap(clusterUid: string, url: string): HexId {
    const raft = this.newRaft();
    this.rafts.set(clusterUid, raft);
    return raft.bootstrap(url);
  }

  /** Creates a cluster without members. */
  newRaft(): SimulatedRaft {
    const isAlive = (id: HexId): boolean =>
      [...this.source.values()].some((member) => member.id === id && member.isUp) ||
      [...this.processes.values()].some(
        (process) => process.disk.memberId === id && this.raftOf(process) === raft && !process.disk.refusesToStart,
      );
    const raft = new SimulatedRaft(++this.#raftCount, isAlive, this.#nowMs);
    return raft;
  }

  /** Returns a client that calls the first endpoint whose member is running. */
  #client(endpoints: readonly string[], hasCertificate = false): object {
    // The client certificate is root's, and the client presents it only to TLS endpoints.
    const isRoot = hasCertificate && endpoints.every((endpoint) => endpoint.startsWith("https:"));
    const rpcMethod = <Request, Result>(name: string, handle: (member: TargetMember, request: Request) => Result) => {
      return async (request: Request): Promise<Result> => {
        this.calls.push(name);
        const member = endpoints.flatMap((endpoint) => this.#memberAt(endpoint, hasCertificate) ?? [])[0];
        if (!member) throw new RpcError(Code.UNAVAILABLE, `no connection to ${endpoints.join(", ")}`);
        if (member.isHeld && (!isRoot || ["memberAdd", "addStandby", "replace"].includes(name)))
          throw new RpcError(...faultStatus["clients-held"]);
        if (name !== "status" && member.raft.isServing && !member.raft.serves(member.id)) throw noLeader();
        // As in etcd, a read needs a leader before its credentials are checked.
        if (isRoot || !member.raft.isAuthEnabled) return handle(member, request);
        if (name === "range") requireLeader(member.raft, () => {});
        throw new RpcError(Code.INVALID_ARGUMENT, "etcdserver: user name is empty");
      };
    };
    return {
      kv: { range: rpcMethod("range", ({ raft }) => requireLeader(raft, () => ({}))) },
      maintenance: {
        status: rpcMethod("status", (member) => ({
          ...statusResponse(member),
          ...this.space.status(member.id, member.quotaBytes),
        })),
        defragment: rpcMethod("defragment", ({ id }) => this.space.defragment(id)),
        alarm: rpcMethod("alarm", ({ raft }, request: never) => requireLeader(raft, () => this.space.alarm(request))),
        moveLeader: rpcMethod("moveLeader", ({ raft, id }, { targetID }: { readonly targetID: bigint }) => {
          if (raft.leader !== id) throw new RpcError(Code.FAILED_PRECONDITION, "etcdserver: not leader");
          raft.moveLeader(hexId(targetID));
          return {};
        }),
      },
      cluster: {
        memberList: rpcMethod("memberList", ({ raft }) =>
          requireLeader(raft, () => ({ members: raft.members.map(memberMessage) })),
        ),
        memberAdd: rpcMethod(
          "memberAdd",
          ({ raft }, { peerURLs: [url = ""] }: { readonly peerURLs: readonly string[] }) =>
            requireLeader(raft, () => ({ member: memberMessage(raft.addLearner(url)) })),
        ),
        memberPromote: rpcMethod("memberPromote", ({ raft }, { ID }: { readonly ID: bigint }) =>
          requireLeader(raft, () => raft.promote(hexId(ID))),
        ),
        memberUpdate: rpcMethod("memberUpdate", ({ raft }, { ID, peerURLs: [url] }) =>
          requireLeader(raft, () => void Object.assign(raft.find(hexId(ID)), { peerUrl: url })),
        ),
        memberRemove: rpcMethod("memberRemove", ({ raft }, { ID }: { readonly ID: bigint }) =>
          requireLeader(raft, () => raft.remove(hexId(ID))),
        ),
      },
      auth: new Proxy(
        {},
        {
          get: (_target, name: keyof ReturnType<typeof authHandlers>) =>
            rpcMethod(name, ({ raft }, request: never) =>
              requireLeader(raft, () => authHandlers(raft.users)[name]?.(request)),
            ),
        },
      ),
      membership: {
        addStandby: rpcMethod("addStandby", ({ raft }, { peerUrls: [url] }) =>
          requireLeader(raft, () => raft.addStandby(url)),
        ),
        switchover: rpcMethod("switchover", ({ raft }, { number }) =>
          requireLeader(raft, () => raft.switchOver(number)),
        ),
        replace: rpcMethod(
          "replace",
          ({ raft }, request: { readonly memberId: bigint; readonly peerUrls: readonly string[] }) =>
            requireLeader(raft, () => {
              const { phase, successor } = raft.replace(hexId(request.memberId), request.peerUrls[0] ?? "");
              return { phase, successor: memberMessage(successor) };
            }),
        ),
      },
    };
  }

  #memberAt(endpoint: string, hasCertificate: boolean): TargetMember | undefined {
    const { hostname } = new URL(endpoint);
    const sourceMember = this.#sourceAt(hostname);
    if (sourceMember && this.sourceTls && !hasCertificate) return undefined;
    if (sourceMember) return { ...sourceMember, release: "v3.6", quotaBytes: 2 ** 31 };
    const process = this.#processAt(hostname);
    const raft = process && this.raftOf(process);
    const id = process?.disk.memberId;
    if (!raft || id === undefined || !raft.find(id)) return undefined;
    const revision = revisionOf(process.disk) - (process.disk.unappliedWrites ?? 0);
    return {
      raft,
      id,
      revision,
      release: process.release,
      quotaBytes: process.quotaBytes,
      isHeld: this.isHeld(process),
    };
  }
}

/**
 * Checks whether an in-place restore has prepared data for the pod's incarnation, and the old data is still in place.
 */
function hasPreparedRestore({ clusterUid, disk }: PodProcess): boolean {
  return disk.preparedFor === clusterUid && disk.incarnation !== clusterUid;
}

export function holdOf({ disk }: PodProcess): Permit["holdsClients"] {
  return disk.permit?.holdsClients;
}

interface TargetMember {
  readonly isHeld?: boolean;
  readonly raft: SimulatedRaft;
  readonly id: HexId;
  readonly revision?: number | undefined;
  readonly release: EtcdRelease;
  readonly quotaBytes: number;
}

function noLeader(): RpcError {
  return new RpcError(Code.UNAVAILABLE, "etcdserver: no leader");
}

function requireLeader<T>(raft: SimulatedRaft, handle: () => T): T {
  if (!raft.isServing) throw noLeader();
  return handle();
}

function statusResponse({ raft, id, release, revision = 0 }: TargetMember): object {
  return {
    header: { memberId: parseHexId(id), clusterId: parseHexId(raft.clusterId), revision: BigInt(revision) },
    leader: raft.serves(id) ? (parseHexId(raft.leader ?? "") ?? 0n) : 0n,
    isLearner: raft.isPlainLearner(id),
    version: `${release.slice(1)}.0`,
    raftTerm: BigInt(raft.term),
    raftIndex: BigInt(APPLIED_INDEX),
  };
}

function memberMessage({ id, peerUrl: url, isLearner, hasRun }: SimulatedRaft["members"][number]): object {
  const host = new URL(url).hostname.split(".")[0] ?? "";
  return {
    ID: parseHexId(id),
    name: hasRun ? host : "",
    peerURLs: [url],
    clientURLs: [url.replace(":2380", ":2379")],
    isLearner,
  };
}

function json(status: number, body: object): PeerResponse {
  return { status, text: JSON.stringify(body) };
}
