import { ReplaceResponse_Phase } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { AuthStore } from "#/server/state/auth/auth-store.ts";
import { WriteBuffer } from "#/server/storage/backend/write-buffer.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { hexId, type HexId } from "#/operator/types/hex-id.ts";

/**
 * etcd rejects a membership change until every member has been connected for this long, so the operator must wait after
 * each join.
 */
const MIN_CONNECTED_MS = 5000;

/** A member of a simulated cluster. */
export interface RaftMember {
  readonly id: HexId;
  readonly peerUrl: string;
  isLearner: boolean;
  isStandby?: boolean;
  isCaughtUp: boolean;
  /** Whether the member has ever run. Until then it has no name. */
  hasRun: boolean;
}

/** Thrown when the operator breaks a safety rule, for example during a bootstrap or a membership change. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
}

/** The committed membership of one cluster. Each change is atomic, except for a switchover. */
export class SimulatedRaft {
  clusterId: HexId;
  members: RaftMember[] = [];
  removed: readonly HexId[] = [];
  /** The acknowledged writes, each with a number of its own. */
  history: readonly number[] = [];
  /** How far failovers and restores have raised the revision above the number of writes. */
  revisionOffset = 0;
  leader: HexId | undefined;
  term = 1;
  switchovers = 0;
  /** Whether the link between the voters and the standby is cut. */
  isCut = false;
  readonly users = new AuthStore(new WriteBuffer());
  /** The number of members created so far. Tests use it to detect a change that is made twice. */
  membersCreated = 0;
  /**
   * The number of times that a learner was requested while another one was still joining. A single operator never does
   * that.
   */
  secondLearnerRequests = 0;
  readonly #isAlive: (id: HexId) => boolean;
  readonly #nowMs: () => number;
  #lastJoinMs = -Infinity;
  readonly #firstId: bigint;

  constructor(clusterNumber: number, isAlive: (id: HexId) => boolean, nowMs: () => number) {
    this.#firstId = 0x1000n * BigInt(clusterNumber);
    this.clusterId = hexId(0xc000n + BigInt(clusterNumber));
    this.#isAlive = isAlive;
    this.#nowMs = nowMs;
  }

  /** Whether authentication is enabled, in which case unauthenticated requests are rejected. */
  get isAuthEnabled(): boolean {
    return this.users.isEnabled;
  }

  bootstrap(peerUrl: string): HexId {
    const member = this.#newMember(peerUrl);
    this.members = [{ ...member, isLearner: false, isCaughtUp: true, hasRun: true }];
    this.leader = member.id;
    return member.id;
  }

  get voters(): readonly RaftMember[] {
    return this.members.filter(({ isLearner }) => !isLearner);
  }

  get isQuorate(): boolean {
    if (this.isSwitching && this.isCut) return false;
    const sites = Map.groupBy(this.voters, ({ isStandby }) => isStandby === true).values();
    return sites.every((site) => site.filter(({ id }) => this.#isAlive(id)).length > site.length / 2);
  }

  get isSwitching(): boolean {
    return this.voters.some(({ isStandby }) => isStandby);
  }

  /** Checks whether this member hears from a leader. */
  serves(id: HexId): boolean {
    return this.isServing && !(this.isCut && this.find(id)?.isStandby);
  }

  /** Checks whether a member refuses clients. */
  isPlainLearner(id: HexId): boolean {
    return this.find(id)?.isLearner === true && !this.find(id).isStandby;
  }

  /** Returns the part of a member's identity that comes from the membership. */
  siteOf(id: HexId): object {
    const role = this.isSwitching ? "Switching" : this.find(id)?.isStandby ? "Standby" : "Primary";
    return {
      role,
      switchovers: this.switchovers,
      members: this.members.map((member) => member.id),
      removed: this.removed,
      authRevision: this.users.revision,
    };
  }

  addStandby(peerUrl: string): void {
    if (!this.members.some((member) => member.peerUrl === peerUrl)) this.#add(peerUrl).isStandby = true;
  }

  /** Enters the joint configuration. A later step leaves it. */
  switchOver(number: number): void {
    if (number <= this.switchovers) return;
    const isLevel = this.members.every(({ id }) => this.#isAlive(id) && this.serves(id) && !this.isPlainLearner(id));
    if (this.isSwitching || !isLevel)
      throw new RpcError(Code.FAILED_PRECONDITION, "kvorum: the change to the standby is refused");
    this.switchovers = number;
    for (const member of this.members) Object.assign(member, { isStandby: !member.isStandby, isLearner: false });
  }

  /** Whether the cluster can serve requests, which requires a quorum and a running leader. */
  get isServing(): boolean {
    return this.isQuorate && this.leader !== undefined && this.#isAlive(this.leader);
  }

  find(id: HexId): RaftMember | undefined {
    return this.members.find((member) => member.id === id);
  }

  /** Executes Raft's next background event and returns its description. Returns undefined if there is nothing to do. */
  step(): string | undefined {
    if (this.leader !== undefined && !(this.#isAlive(this.leader) && this.#isVoter(this.leader))) {
      this.leader = undefined;
      return "the leader is gone";
    }
    if (this.isSwitching && this.isServing) {
      for (const member of this.members) member.isLearner = member.isStandby;
      return "the switchover ends";
    }
    const [candidate] = this.#aliveVoters();
    if (this.leader === undefined && this.isQuorate && candidate) {
      this.leader = candidate.id;
      this.term++;
      return `${candidate.id} becomes leader`;
    }
    const learner = this.members.find(({ id, isLearner, isCaughtUp }) => isLearner && !isCaughtUp && this.#isAlive(id));
    if (!learner || !this.isServing) return undefined;
    learner.isCaughtUp = true;
    return `${learner.id} has caught up`;
  }

  addLearner(peerUrl: string): RaftMember {
    if (this.members.some((member) => member.peerUrl === peerUrl))
      throw new RpcError(Code.FAILED_PRECONDITION, "etcdserver: Peer URLs already exists");
    this.#requireCanAddLearner();
    return this.#add(peerUrl);
  }

  promote(id: HexId): void {
    const member = this.find(id);
    if (!member) throw new RpcError(Code.NOT_FOUND, "etcdserver: member not found");
    if (!member.isLearner)
      throw new RpcError(Code.FAILED_PRECONDITION, "etcdserver: can only promote a learner member");
    if (member.isStandby) throw new InvariantViolation("a member of the standby is promoted");
    this.#requireInSync(member);
    this.#requireStableConnections();
    member.isLearner = false;
    this.#lastJoinMs = this.#nowMs();
  }

  remove(id: HexId): void {
    const member = this.find(id);
    if (!member) throw new RpcError(Code.NOT_FOUND, "etcdserver: member not found");
    const remaining = this.#aliveVoters().filter((voter) => voter.id !== id);
    if (!member.isLearner && remaining.length <= (this.voters.length - 1) / 2)
      throw new RpcError(Code.UNAVAILABLE, "etcdserver: unhealthy cluster");
    this.#drop(id);
  }

  moveLeader(id: HexId): void {
    if (!this.#isVoter(id) || !this.#isAlive(id))
      throw new RpcError(Code.FAILED_PRECONDITION, "etcdserver: bad leader transferee");
    this.leader = id;
    this.term++;
  }

  replace(
    replacedId: HexId,
    peerUrl: string,
  ): { readonly phase: ReplaceResponse_Phase; readonly successor: RaftMember } {
    const voter = this.find(replacedId);
    if (!voter || voter.isLearner) throw new RpcError(Code.NOT_FOUND, "etcdserver: member not found");
    const successor = this.members.find((member) => member.isLearner && member.peerUrl === peerUrl);
    if (!successor) {
      this.#requireCanAddLearner();
      return { phase: ReplaceResponse_Phase.LEARNER, successor: this.#add(peerUrl) };
    }
    if (!successor.isCaughtUp) return { phase: ReplaceResponse_Phase.LEARNER, successor };
    this.#drop(replacedId);
    successor.isLearner = false;
    this.#lastJoinMs = this.#nowMs();
    return { phase: ReplaceResponse_Phase.REPLACED, successor };
  }

  #drop(id: HexId): void {
    this.members = this.members.filter((other) => other.id !== id);
    this.removed = [...this.removed, id];
  }

  #add(peerUrl: string): RaftMember {
    const member = this.#newMember(peerUrl);
    this.members = [...this.members, member];
    return member;
  }

  #newMember(peerUrl: string): RaftMember {
    const id = hexId(this.#firstId + BigInt(++this.membersCreated));
    return { id, peerUrl, isLearner: true, isCaughtUp: false, hasRun: false };
  }

  #requireCanAddLearner(): void {
    if (this.members.some(({ id }) => this.isPlainLearner(id))) {
      this.secondLearnerRequests++;
      throw new RpcError(Code.FAILED_PRECONDITION, "etcdserver: too many learner members in cluster");
    }
    this.#requireStableConnections();
  }

  #requireStableConnections(): void {
    if (!this.isServing) throw new RpcError(Code.UNAVAILABLE, "etcdserver: request timed out");
    if (this.#nowMs() - this.#lastJoinMs < MIN_CONNECTED_MS)
      throw new RpcError(Code.UNAVAILABLE, "etcdserver: unhealthy cluster");
  }

  #requireInSync({ isCaughtUp }: RaftMember): void {
    if (isCaughtUp) return;
    const text = "etcdserver: can only promote a learner member which is in sync with leader";
    throw new RpcError(Code.FAILED_PRECONDITION, text);
  }

  #aliveVoters(): readonly RaftMember[] {
    return this.voters.filter(({ id }) => this.#isAlive(id));
  }

  #isVoter(id: HexId): boolean {
    return this.find(id)?.isLearner === false;
  }
}
