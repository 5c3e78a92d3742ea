import { assert } from "../../base/assert.ts";
import { hexId, NO_NODE } from "../../base/ids.ts";
import { registerNodeMetrics } from "../../api/telemetry/node-metrics.ts";
import type { ServiceAuth } from "../../api/services.ts";
import type { Config } from "../../config/config.ts";
import { nodeClock } from "../../host/node-clock.ts";
import { nodeDisk } from "../../host/disk/node-disk.ts";
import { BootstrapError, WrongMemberError, type MemberIdentity } from "../../data-dir/bootstrap/bootstrap.ts";
import { dataFolder, type DataFolder } from "../../data-dir/data-folder.ts";
import { makeDurableFolder } from "../../data-dir/durable-folder.ts";
import type { Node } from "../../node/node.ts";
import type { OwnerFile, StartedOwner } from "../../data-dir/permits/owner-file.ts";
import { pause } from "../../ports/pause.ts";
import { isSamePermit, type Permit } from "../../data-dir/permits/permit.ts";
import { validatePermit, type PermitRecipient } from "../../data-dir/permits/validate-permit.ts";
import { isSameMember, ownerMember } from "../../data-dir/permits/permitted-member.ts";
import { discardReplaced, finishReplacement, replaceData } from "../../data-dir/restore/replacement.ts";
import { discardData, readVolume, writeOwnerFile } from "../../data-dir/permits/volume-files.ts";
import {
  adoptableOwner,
  hasPreparedRestore,
  decideVolumeAction,
  type VolumeContents,
  type VolumeState,
} from "../../data-dir/permits/volume-verdict.ts";
import type { ScrapableMetrics } from "../../observability/prometheus-metrics.ts";
import type { DiskLock } from "../../ports/disk.ts";
import type { ClientGuard } from "../../ports/client-guard.ts";
import type { Logger } from "../../ports/logger.ts";
import type { Tracer } from "../../ports/tracer.ts";
import type { ClientHttp } from "../listeners/client-http.ts";
import { maxMessageBytes, type ClientPort } from "../listeners/client-port.ts";
import type { PeerServer } from "../listeners/peer-server.ts";
import { memberStartConfig } from "./member-start-config.ts";
import type { Phase } from "./phase.ts";
import { nodeIdentity } from "../node-identity.ts";
import { callObservers, nodeMethods } from "../node-services.ts";
import type { PeerTlsSettings } from "../listeners/peer-tls.ts";
import { lockFolder, startMember, type MemberOptions } from "../start-member.ts";

/** A start that fails because of what the others say, or do not say, is tried again so often, and for so long. */
const RETRY_INTERVAL_MS = 1000;
const GRANTED_RETRY_MS = 30_000;
/** The same where the log is there but empty: it cannot go on alone, and nothing is lost if it gives up. */
const STARTED_RETRY_MS = 300_000;
/** How long calls may take to end at a shutdown (etcd's request timeout), and when the cluster has removed the member. */
const STOP_GRACE_MS = 7000;
const REMOVED_GRACE_MS = 1000;
/** A member that has found no leader for so long says what it has, as one does that lost its quorum while it ran. */
const LEADERLESS_TIMEOUT_MS = 10_000;
/** A starting member that needs more snapshots than this is in a loop, which does not count as progress. */
const MAX_CATCH_UP_SNAPSHOTS = 5;

/** Points between two of which a process may end; named for tests that let it end there. */
export type MemberStep = "permit-accepted" | "replaced" | "granted" | "log-written" | "started";

export interface MemberRunOptions {
  readonly recipient: PermitRecipient;
  readonly config: Config;
  readonly auth: ServiceAuth;
  readonly logger: Logger;
  readonly metrics: ScrapableMetrics;
  readonly tracer: Tracer | undefined;
  readonly peerServer: PeerServer;
  readonly clientPort: ClientPort;
  readonly clientHttp: ClientHttp;
  readonly peerTls: PeerTlsSettings;
  readonly guard: ClientGuard;
  readonly onFatal: (error: unknown) => void;
  readonly onStep: (step: MemberStep) => void;
}

/**
 * The lifecycle of an operator-managed member: it inspects the volume, waits for a permit if it needs one, starts the
 * node and serves clients. The owner file is written before each step that other members could observe, so that a
 * restart after a crash knows how far the member got.
 */
export class MemberRun {
  readonly #options: MemberRunOptions;
  readonly #folder: DataFolder;
  readonly #lock: DiskLock;
  #contents: VolumeContents;
  #phase: Phase;
  #node: Node | undefined;
  #isStopping = false;

  private constructor(options: MemberRunOptions, folder: DataFolder, lock: DiskLock, contents: VolumeContents) {
    this.#options = options;
    this.#folder = folder;
    this.#lock = lock;
    this.#contents = contents;
    this.#phase = phaseForVolume(options.recipient, contents);
  }

  /** Takes the volume and looks at it; nothing starts yet. Rejects if another process has it. */
  static async open(options: MemberRunOptions): Promise<MemberRun> {
    const folder = dataFolder(options.config.dataDir, undefined);
    if (!(await nodeDisk.exists(folder.root))) await makeDurableFolder(nodeDisk, folder.root);
    // Held until the process ends: nobody else may start here while this one waits.
    const lock = await lockFolder(folder.root, options.logger);
    if (await finishReplacement(nodeDisk, folder)) options.logger.info("finished an interrupted in-place restore");
    return new MemberRun(options, folder, lock, await readVolume(nodeDisk, folder));
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** A number that grows while a starting member or a learner receives or loads a snapshot, or applies entries. */
  get progress(): number | undefined {
    if (!this.#node || (this.#phase.kind !== "starting" && !this.#node.isLearner)) return undefined;
    const { snapshots, bytes } = this.#node.stats.catchUp;
    return snapshots > MAX_CATCH_UP_SNAPSHOTS ? undefined : bytes + this.#node.raftStatus.appliedIndex;
  }

  /** Starts if the volume is enough for that. Rejects if the process has to end. */
  async begin(): Promise<void> {
    const phase = this.#phase;
    if (phase.kind === "starting") return this.#startWithRetries(phase.owner);
    if (phase.kind === "waiting") this.#logWaiting(phase);
  }

  /** Starts with a permit. Resolves once the owner file says so; with the reason, if the permit is not taken. */
  async offer(permit: Permit): Promise<string | undefined> {
    const { recipient, config, onFatal } = this.#options;
    const phase = this.#phase;
    if (phase.kind === "waiting" && rejectsPermit(phase.volume, permit)) return phase.message;
    const refusal = validatePermit(permit, recipient, this.#contents, nodeClock.unixMs());
    if (refusal !== undefined) return refusal;
    if (phase.kind !== "waiting") {
      // Whoever did not hear the answer may ask again.
      const isRepeated = phase.kind === "starting" && isSamePermit(permit, phase.owner.permit);
      return isRepeated
        ? undefined
        : "the member is starting with another permit; retry once it is running or waiting again";
    }
    const owner = this.#ownerFileForPermit(permit);
    const startConfig = memberStartConfig(config, owner);
    if (!startConfig.ok) return `the permit's initialCluster is invalid: ${startConfig.reason}`;
    // At once, so that no second permit is taken while this one is written down.
    this.#phase = { kind: "starting", owner, message: `starting with a ${permit.mode} permit` };
    this.#options.onStep("permit-accepted");
    if (hasPreparedRestore(recipient, this.#contents)) await this.#replaceData();
    await this.#writeOwner(owner);
    this.#options.onStep("granted");
    this.#phase = phaseForVolume(recipient, this.#contents);
    this.begin().catch(onFatal);
    return undefined;
  }

  /** Ends what runs as a shutdown does: leadership moves on, calls end, everything is written and closed. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    const node = this.#node;
    this.#node = undefined;
    if (node) {
      await node.transferLeadershipAway();
      await this.#options.clientPort.stop(STOP_GRACE_MS);
      await node.stop();
    }
    await this.#lock.release();
  }

  /** Whoever ran here before must not be forgotten while it is not sure that somebody else will. */
  #ownerFileForPermit(permit: Permit): OwnerFile {
    const { recipient } = this.#options;
    const { owner } = this.#contents;
    if (permit.mode === "Adopt") {
      const previousOwner = adoptableOwner(recipient, this.#contents);
      assert(previousOwner, "an Adopt permit is refused where nothing was left");
      return { ...previousOwner, permit: { ...previousOwner.permit, clusterUid: permit.clusterUid } };
    }
    const isReplaced = hasPreparedRestore(recipient, this.#contents);
    if (owner.kind !== "present" || isReplaced) return { state: "granted", permit };
    const { content } = owner;
    return { state: "granted", permit, before: content.state === "started" ? content.member : content.before };
  }

  /** What a restore in place has made takes the place of the former data; those stay aside if they have ever served. */
  async #replaceData(): Promise<void> {
    const { owner } = this.#contents;
    const keepsFormer = owner.kind === "unreadable" || (owner.kind === "present" && owner.content.state === "started");
    await replaceData(nodeDisk, this.#folder, { keepsFormer });
    this.#contents = await readVolume(nodeDisk, this.#folder);
    this.#options.logger.info("replaced the member's data with the restored data");
    this.#options.onStep("replaced");
  }

  async #writeOwner(owner: OwnerFile): Promise<void> {
    await writeOwnerFile(nodeDisk, this.#folder, owner);
    this.#contents = { ...this.#contents, owner: { kind: "present", content: owner } };
    const { mode, podUid, issuedAt } = owner.permit;
    this.#options.logger.info("wrote the volume's owner file", {
      state: owner.state,
      mode,
      "pod-uid": podUid,
      "issued-at": issuedAt,
    });
  }

  /** Starts, again and again as long as that may help. */
  async #startWithRetries(owner: OwnerFile): Promise<void> {
    const retryMs = owner.state === "started" ? STARTED_RETRY_MS : GRANTED_RETRY_MS;
    const deadlineMs = nodeClock.monotonicMs() + retryMs;
    this.#phase = { kind: "starting", owner, message: "the member is starting" };
    for (;;) {
      const outcome = await this.#tryStart(owner);
      if (!(outcome instanceof BootstrapError)) return this.#serve(outcome);
      this.#options.logger.warn("failed to start the member", { error: outcome.message });
      const shouldGiveUp = outcome instanceof WrongMemberError || nodeClock.monotonicMs() >= deadlineMs;
      if (shouldGiveUp) return this.#giveUp(owner, outcome);
      this.#phase = { kind: "starting", owner, message: outcome.message };
      await pause(nodeClock, RETRY_INTERVAL_MS);
    }
  }

  async #tryStart(owner: OwnerFile): Promise<Node | BootstrapError> {
    if (owner.state === "granted" && owner.permit.mode !== "Restore") {
      await discardData(nodeDisk, this.#folder);
      this.#contents = { ...this.#contents, restored: { kind: "absent" }, data: "none" };
    }
    try {
      this.#node = await startMember(this.#memberOptions(owner));
      return this.#node;
    } catch (error) {
      if (error instanceof BootstrapError) return error;
      throw error;
    }
  }

  #memberOptions(owner: OwnerFile): MemberOptions {
    const { config, logger, peerServer, peerTls, onFatal } = this.#options;
    const startConfig = memberStartConfig(config, owner);
    assert(startConfig.ok, "the permit in an owner file could be used when it was taken");
    return {
      config: startConfig.value,
      logger,
      peerServer,
      peerTls,
      onFatal,
      supervision: {
        joinsAs: ownerMember(owner),
        // It is this process that holds it, for longer than any start.
        lock: async () => ({ release: async () => undefined }),
        beforeParticipating: (member) => this.#beforeParticipating(owner, member),
        onRemoved: () => {
          this.#handleRemoval().catch(onFatal);
        },
      },
    };
  }

  /** The log is on disk. Once the file says "started", whoever finds the volume without a log knows that one was lost. */
  async #beforeParticipating(owner: OwnerFile, member: MemberIdentity): Promise<void> {
    const expected = ownerMember(owner);
    if (!isSameMember(member, expected)) {
      throw new WrongMemberError(
        `the WAL in the volume belongs to member ${hexId(member.selfId)} of cluster ` +
          `${hexId(member.clusterId)}, but member ${hexId(expected.selfId)} of cluster ` +
          `${hexId(expected.clusterId)} was expected`,
      );
    }
    this.#contents = { ...this.#contents, data: "whole" };
    let started = owner;
    if (owner.state === "granted") {
      this.#options.onStep("log-written");
      started = { state: "started", permit: owner.permit, member } satisfies StartedOwner;
      await this.#writeOwner(started);
      this.#options.onStep("started");
    }
    this.#phase = { kind: "starting", owner: started, message: "waiting for the cluster to register this member" };
  }

  /** Serves clients as soon as the cluster knows this member. */
  async #serve(node: Node): Promise<void> {
    const { config, logger, auth, clientPort, clientHttp, metrics, tracer, guard } = this.#options;
    if (config.featureGates.InitialCorruptCheck) await node.checkCorruption();
    await this.#waitUntilPublishedOrLeaderless(node);
    if (this.#isStopping || this.#phase.kind !== "starting") return;
    registerNodeMetrics(node, metrics, nodeIdentity(config));
    const methods = nodeMethods(node, config, auth, tracer);
    const observers = callObservers(methods, metrics, { config, logger });
    clientHttp.serveGateway(node, methods, {
      maxReceiveBytes: maxMessageBytes(config),
      accounts: clientPort.accounts,
      guard,
      clock: nodeClock,
      ...observers,
    });
    clientPort.startGrpc({ methods, ...observers });
    this.#phase = { kind: "running", member: { selfId: node.selfId, clusterId: node.clusterId }, node };
    // What it has taken the place of may be needed until then.
    await node.published;
    if (this.#isStopping) return;
    if (await discardReplaced(nodeDisk, this.#folder)) {
      logger.info("removed files left in the volume by an in-place restore");
    }
  }

  /**
   * Until the cluster knows the member its clients find nobody, and try another one. But if nobody leads, the others may be
   * gone for good: then it can be asked what it has, and for a snapshot.
   */
  async #waitUntilPublishedOrLeaderless(node: Node): Promise<void> {
    const published = node.published.then(() => true);
    let leaderlessMs = 0;
    while (!this.#isStopping && leaderlessMs < LEADERLESS_TIMEOUT_MS) {
      const tick = pause(nodeClock, RETRY_INTERVAL_MS).then(() => false);
      if (await Promise.race([published, tick])) return;
      // Whoever still receives the members' data has nothing to say yet.
      const self = node.machine.membership.member(node.selfId);
      const isLeaderless = node.leadership.leader === NO_NODE && self?.isLearner === false;
      leaderlessMs = isLeaderless ? leaderlessMs + RETRY_INTERVAL_MS : 0;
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
      // There is a log, but nothing has ever been written into it.
      this.#contents = { ...this.#contents, data: "partial" };
      this.#enterWaiting(
        "Lost",
        `the WAL is empty, and the member cannot rejoin the cluster: ${message}`,
        owner.member,
      );
    }
  }

  /**
   * The cluster has removed this member. The pod stays, alive and not ready, and says why: if the process ended, it would
   * be started again and again with data that nobody wants, and could not tell the operator so.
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
    this.#options.clientHttp.stopGateway();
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

/** A volume that no permit opens, but for one: that of another EtcdCluster may be adopted. */
function rejectsPermit(volume: VolumeState, { mode }: Permit): boolean {
  return volume === "Owned" || (volume === "Foreign" && mode !== "Adopt");
}

function phaseForVolume(recipient: PermitRecipient, contents: VolumeContents): Phase {
  const verdict = decideVolumeAction(recipient, contents);
  if (verdict.kind !== "wait") return { kind: "starting", owner: verdict.owner, message: "the member is starting" };
  const { owner } = contents;
  const member = owner.kind === "present" ? ownerMember(owner.content) : undefined;
  const formerClusterUid = adoptableOwner(recipient, contents)?.permit.clusterUid;
  return { kind: "waiting", volume: verdict.volume, message: verdict.message, member, formerClusterUid };
}
