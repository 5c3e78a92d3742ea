import { assert } from "../../lib/base/assert.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { hexId } from "../../lib/base/ids.ts";
import { DATA_FORMAT } from "../../member/data-dir/format-file.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { BootstrapError, WrongMemberError, type MemberIdentity } from "../../member/data-dir/bootstrap/bootstrap.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { OwnerFile, StartedOwner } from "../../member/data-dir/permits/owner-file.ts";
import { pause } from "../../lib/ports/pause.ts";
import { isSamePermit, type Permit } from "../../member/data-dir/permits/permit.ts";
import { validatePermit, type PermitRecipient } from "../../member/data-dir/permits/validate-permit.ts";
import { isSameMember, ownerMember } from "../../member/data-dir/permits/permitted-member.ts";
import { discardReplacedData } from "../../member/data-dir/restore/replacement.ts";
import { hasPreparedRestore, type VolumeState } from "../../member/data-dir/permits/volume-verdict.ts";
import { DamageError, damageOf, withoutKey, type Damage } from "../../lib/ports/damage-error.ts";
import type { PodAddresses } from "../../consensus/transport/pod-addresses.ts";
import type { ClientHttp } from "../listeners/client-http.ts";
import { CompactionHold, type HoldRequest } from "../operator-endpoints/compaction-hold.ts";
import { memberStartConfig } from "./member-start-config.ts";
import { MemberVolume } from "./member-volume.ts";
import type { IdentityResponse, Phase } from "../operator-endpoints/phase.ts";
import { progressReport, type ProgressReport } from "../operator-endpoints/progress-report.ts";
import type { CatchUpStats } from "../../member/tasks/catch-up-stats.ts";
import { Promotion } from "./promotion.ts";
import type { PromotionRequest } from "../operator-endpoints/promotion-request.ts";
import type { PromotionStep } from "../../member/data-dir/restore/promote-member.ts";
import { SERVICE_EXIT_MS, type ServicePresence } from "./service-presence.ts";
import { waitUntilPublished } from "./wait-until-published.ts";
import { startMember, type MemberOptions } from "../lifecycle/start-member.ts";
import { prepareNode, serveClients, type MemberProcess } from "../lifecycle/member-process.ts";
import { stopMember } from "../lifecycle/stop-member.ts";
import { takeReasonToHold } from "../../member/verification/reason-to-hold.ts";

/**
 * The interval between attempts to start the member, after a start failed because the peers rejected it or did not
 * respond.
 */
const RETRY_INTERVAL_MS = 1000;
/** How long to retry the first start with a permit, while the owner file is in the "granted" state. */
const GRANTED_RETRY_MS = 30_000;
/**
 * How long to retry if the member has started before, but its WAL is empty. The member cannot continue without its
 * peers, and giving up loses no data.
 */
const STARTED_RETRY_MS = 300_000;
/** Together with the grace period for running calls, this fits into the 30 s that a pod gets by default. */
const DRAIN_DEADLINE_MS = SERVICE_EXIT_MS + 10_000;
/** The grace period for running calls after the cluster has removed the member. */
const REMOVED_GRACE_MS = 1000;

/** The steps of a start. Tests use these names to crash the process between two steps. */
export type MemberStep = PromotionStep | "permit-accepted" | "replaced" | "granted" | "log-written" | "started";

export interface MemberRunOptions extends MemberProcess {
  readonly recipient: PermitRecipient;
  readonly clientHttp: ClientHttp;
  readonly podAddresses: PodAddresses;
  readonly presence: ServicePresence;
  /** Whether to refuse clients for good, because the operator is about to promote this data to a higher revision. */
  readonly holdsUntilJump: boolean;
  readonly onStep: (step: MemberStep) => void;
}

/**
 * Runs the lifecycle of an operator-managed member: inspects the volume, waits for a permit if one is needed, starts
 * the node and serves clients. A permit is the operator's signed permission to start a member on this volume.
 *
 * The volume's owner file records the accepted permit (state "granted"), and later that the member's WAL exists (state
 * "started"). It is written before each step that other members could observe, so that a restart after a crash can
 * determine how far the start got.
 */
export class MemberRun {
  readonly #options: MemberRunOptions;
  readonly #volume: MemberVolume;
  readonly #promotion: Promotion;
  readonly #compactionHold: CompactionHold;
  #phase: Phase;
  #node: Node | undefined;
  #catchUp: CatchUpStats | undefined;
  /** It outlives the node, whose finding is newer than the volume's contents. */
  #divergence: Node["divergence"] | undefined;
  #isStopping = false;

  private constructor(options: MemberRunOptions, volume: MemberVolume, compactionHold: CompactionHold) {
    this.#options = options;
    this.#volume = volume;
    this.#compactionHold = compactionHold;
    this.#phase = volume.phase();
    this.#promotion = new Promotion(options, volume.folder, (prepared) => {
      volume.contents = prepared;
      this.#phase = volume.phase();
    });
  }

  /** Locks and inspects the volume without starting the member. Rejects if another process holds the lock. */
  static async open(options: MemberRunOptions): Promise<MemberRun> {
    const { config, recipient, logger } = options;
    const volume = await MemberVolume.open(config.dataDir, recipient, logger);
    const holdOptions = { disk: nodeDisk, folder: volume.folder.root, podUid: recipient.podUid, logger };
    return new MemberRun(options, volume, await CompactionHold.open(holdOptions));
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** The fields of the pod's identity that describe the member's data. */
  get report(): ProgressReport &
    Pick<IdentityResponse, "dataFormat" | "damage" | "verification" | "promotion" | "diverged" | "holdsClients"> {
    const { damage, requested } = this.#options.verifier;
    const progress = this.#catchUp && progressReport(this.#catchUp, this.#node?.raftStatus);
    const promotion = this.#promotion.report(this.#phase, this.#volume.contents);
    const diverged = (this.#divergence?.isFound ?? this.#volume.contents.isDiverged) || undefined;
    const holdsClients = this.#volume.hold && true;
    return { ...progress, dataFormat: DATA_FORMAT, damage, verification: requested, promotion, diverged, holdsClients };
  }

  /** The hold on automatic compaction. Only a running member reports it, and accepts a request to change it. */
  get compactionHold(): IdentityResponse["compactionHold"] {
    return this.#phase.kind === "running" ? this.#compactionHold.report(this.#phase.member.clusterId) : undefined;
  }

  /** Sets or ends the hold on automatic compaction. Returns the reason if the request is rejected. */
  holdCompaction(request: HoldRequest): string | undefined {
    if (this.#phase.kind !== "running" || this.#isStopping) return "no member is running here";
    return this.#compactionHold.offer(request);
  }

  /** Lets the clients in. Returns the reason if the request is rejected. */
  async admitClients(clusterUid: string): Promise<string | undefined> {
    if (clusterUid !== this.#options.recipient.clusterUid) return "this pod has other data";
    if (this.#phase.kind !== "running" || this.#isStopping) return "no member is running here";
    await this.#volume.endHold();
    return undefined;
  }

  /** Begins to promote the volume's stopped member. Returns the reason if the request is rejected. */
  promote(request: PromotionRequest): string | undefined {
    return this.#promotion.request(request, this.#phase, this.#volume.contents);
  }

  /** Starts the member if the volume's contents allow it without a new permit. Rejects if the process must exit. */
  async begin(): Promise<void> {
    const phase = this.#phase;
    if (phase.kind === "starting") return this.#startWithRetries(phase.owner);
    if (phase.kind === "waiting") this.#logWaiting(phase);
  }

  /**
   * Starts the member with a permit. Resolves with undefined once the owner file records the permit, or with the reason
   * if the permit is rejected.
   */
  async offer(permit: Permit): Promise<string | undefined> {
    const { recipient, config, onFatal } = this.#options;
    const phase = this.#phase;
    if (this.#promotion.isRunning) return "the volume's member is being promoted; retry once that has ended";
    if (phase.kind === "waiting" && rejectsPermit(phase.volume, permit)) return phase.message;
    const refusal = validatePermit(permit, recipient, this.#volume.contents, nodeClock.unixMs());
    if (refusal !== undefined) return refusal;
    if (phase.kind !== "waiting") {
      // The operator may send the same permit again if it missed the response.
      const isRepeated = phase.kind === "starting" && isSamePermit(permit, phase.owner.permit);
      return isRepeated
        ? undefined
        : "the member is starting with another permit; retry once it is running or waiting again";
    }
    const owner = this.#volume.ownerFileForPermit(permit);
    const startConfig = memberStartConfig(config, owner);
    if (!startConfig.ok) return `the permit's initialCluster is invalid: ${startConfig.reason}`;
    // Change the phase immediately, so that no second permit is accepted while this one is being written.
    this.#phase = { kind: "starting", owner, message: `starting with a ${permit.mode} permit` };
    this.#options.onStep("permit-accepted");
    if (hasPreparedRestore(recipient, this.#volume.contents)) {
      await this.#volume.replaceData();
      this.#options.onStep("replaced");
    }
    await this.#volume.writeOwner(owner);
    this.#options.onStep("granted");
    this.#phase = this.#volume.phase();
    this.begin().catch(onFatal);
    return undefined;
  }

  /** Shuts down gracefully. A running member serves until its pod has left the Service. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    const node = this.#node;
    this.#node = undefined;
    const leaveService = (): Promise<void> => this.#options.presence.waitForExit();
    await stopMember(this.#options, node, { leaveService, drainDeadlineMs: DRAIN_DEADLINE_MS });
    await this.#volume.release();
  }

  /**
   * Starts the member. After a bootstrap error, it retries until the time limit expires, but gives up at once on a
   * `WrongMemberError`.
   */
  async #startWithRetries(owner: OwnerFile): Promise<void> {
    const retryMs = owner.state === "started" ? STARTED_RETRY_MS : GRANTED_RETRY_MS;
    const deadlineMs = nodeClock.monotonicMs() + retryMs;
    this.#phase = { kind: "starting", owner, message: "the member is starting" };
    await this.#promotion.discard();
    const damage = owner.state === "started" ? await takeReasonToHold(this.#volume.folder) : undefined;
    // Any caller can read the message, for example from a probe.
    if (damage) return this.#refuse(owner, new DamageError("read", withoutKey(damage)), damage);
    for (;;) {
      const outcome = await this.#tryStart(owner);
      if (outcome === "damaged") return;
      if (!(outcome instanceof BootstrapError)) return this.#serve(outcome);
      this.#options.logger.warn("failed to start the member", { error: outcome.message });
      const shouldGiveUp = outcome instanceof WrongMemberError || nodeClock.monotonicMs() >= deadlineMs;
      if (shouldGiveUp) return this.#giveUp(owner, outcome);
      this.#phase = { kind: "starting", owner, message: outcome.message };
      await pause(nodeClock, RETRY_INTERVAL_MS);
    }
  }

  async #tryStart(owner: OwnerFile): Promise<Node | BootstrapError | "damaged"> {
    if (owner.state === "granted" && owner.permit.mode !== "Restore") await this.#volume.discardData();
    try {
      const node = await startMember(this.#memberOptions(owner));
      this.#node = node;
      this.#divergence = node.divergence;
      return node;
    } catch (error) {
      if (error instanceof BootstrapError) return error;
      const damage = damageOf(error);
      if (!damage || owner.state !== "started") throw error;
      await this.#refuse(owner, error, damage);
      return "damaged";
    }
  }

  /**
   * Keeps the pod up without a member, because a process that exits could not report the damage to the operator. It
   * releases the volume, so that an administrator can run a tool on it.
   */
  async #refuse(owner: OwnerFile, error: unknown, damage: Damage): Promise<void> {
    const message = messageOf(error);
    await this.#options.verifier.reportRefusal(damage);
    this.#options.logger.error(message, { error: message });
    await this.#volume.release();
    this.#phase = { kind: "starting", owner, message, refusesToStart: true };
  }

  #memberOptions(owner: OwnerFile): MemberOptions {
    const { config, logger, peerServer, peerTls, verifier, onFatal } = this.#options;
    const startConfig = memberStartConfig(config, owner);
    assert(startConfig.ok, "the permit in an owner file was validated when it was accepted");
    return {
      config: startConfig.value,
      logger,
      peerServer,
      peerTls,
      onFatal,
      verifier,
      supervision: {
        joinsAs: ownerMember(owner),
        podAddresses: this.#options.podAddresses,
        // This process already holds the lock, and keeps it across start attempts.
        lock: async () => ({ release: async () => undefined }),
        archivedRevision: (clusterId) => this.#compactionHold.report(clusterId).revision,
        onStats: ({ catchUp }) => (this.#catchUp = catchUp),
        beforeParticipating: (member) => this.#beforeParticipating(owner, member),
        onRemoved: () => {
          this.#handleRemoval().catch(onFatal);
        },
      },
    };
  }

  /**
   * Verifies the member's identity and marks the owner file as "started". It runs once the WAL is on disk. From then
   * on, a missing WAL means that the volume has lost data.
   */
  async #beforeParticipating(owner: OwnerFile, member: MemberIdentity): Promise<void> {
    const expected = ownerMember(owner);
    if (!isSameMember(member, expected)) {
      throw new WrongMemberError(
        `the WAL in the volume belongs to member ${hexId(member.selfId)} of cluster ` +
          `${hexId(member.clusterId)}, but member ${hexId(expected.selfId)} of cluster ` +
          `${hexId(expected.clusterId)} was expected`,
      );
    }
    this.#volume.recordData("whole");
    let started = owner;
    if (owner.state === "granted") {
      this.#options.onStep("log-written");
      started = { state: "started", permit: owner.permit, member } satisfies StartedOwner;
      await this.#volume.writeOwner(started);
      this.#options.onStep("started");
    }
    this.#phase = { kind: "starting", owner: started, message: "waiting for the cluster to register this member" };
  }

  /**
   * Starts serving clients once the member has published its name and client URLs through Raft, or has found no leader
   * for a while.
   */
  async #serve(node: Node): Promise<void> {
    const { logger, clientHttp } = this.#options;
    await prepareNode(this.#options, node);
    await waitUntilPublished(node, () => this.#isStopping);
    if (this.#isStopping || this.#phase.kind !== "starting") return;
    const volume = this.#volume;
    const { holdsUntilJump } = this.#options;
    const isHeld = (): boolean =>
      holdsUntilJump || volume.hold === "Always" || (volume.hold === "WithAuth" && node.machine.auth.isEnabled);
    serveClients(this.#options, node, clientHttp, holdsUntilJump || volume.hold ? isHeld : undefined);
    this.#phase = { kind: "running", member: { selfId: node.selfId, clusterId: node.clusterId }, node };
    // Keep the data that a restore replaced until the member is published, because it may still be needed.
    await node.published;
    if (this.#isStopping) return;
    if (await discardReplacedData(nodeDisk, this.#volume.folder)) {
      logger.info("removed files left in the volume by an in-place restore");
    }
  }

  #giveUp(owner: OwnerFile, failure: BootstrapError): void {
    const { message } = failure;
    if (owner.state === "granted") {
      const reason = `waiting for a new permit, because the member failed to start with its ${owner.permit.mode} permit`;
      this.#enterWaiting("Granted", `${reason}: ${message}`, ownerMember(owner));
    } else if (failure instanceof WrongMemberError) {
      this.#enterWaiting("Foreign", `${message}; the volume is left untouched`, owner.member);
    } else {
      // The WAL exists, but nothing was ever written to it.
      this.#volume.recordData("partial");
      this.#enterWaiting(
        "Lost",
        `the WAL is empty, and the member cannot rejoin the cluster: ${message}`,
        owner.member,
      );
    }
  }

  /**
   * Handles this member's removal from the cluster. The pod stays alive but not ready, and reports the reason. If the
   * process exited, it would be restarted again and again with obsolete data, and could not report the removal to the
   * operator.
   */
  async #handleRemoval(): Promise<void> {
    if (this.#isStopping) return;
    const node = this.#node;
    assert(node, "a member that is removed has been started");
    const member = { selfId: node.selfId, clusterId: node.clusterId };
    this.#node = undefined;
    this.#enterWaiting(
      "Owned",
      `member ${hexId(member.selfId)} was removed from the cluster: delete its PersistentVolumeClaim, then the pod`,
      member,
    );
    this.#options.verifier.stop();
    this.#options.clientHttp.stopGateway();
    node.impairment.endStreams();
    await this.#options.clientPort.stopGrpc(REMOVED_GRACE_MS);
    await node.stop();
  }

  #enterWaiting(volume: VolumeState, message: string, member: MemberIdentity | undefined): void {
    const phase = { kind: "waiting", volume, message, member } as const;
    this.#phase = phase;
    this.#logWaiting(phase);
  }

  #logWaiting({ volume, message }: { readonly volume: VolumeState; readonly message: string }): void {
    this.#options.logger.info("the member is waiting", { volume, reason: message });
  }
}

/**
 * Checks whether the volume's state rules out this permit. An Owned volume already holds this cluster's member, and
 * accepts no permit. A Foreign volume holds data that belongs elsewhere, and accepts only an Adopt permit.
 */
function rejectsPermit(volume: VolumeState, { mode }: Permit): boolean {
  return volume === "Owned" || (volume === "Foreign" && mode !== "Adopt");
}
