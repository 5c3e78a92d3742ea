import type { ConfOutcome } from "../../../state/apply/outcome.ts";
import { DomainError, type Fault } from "../../../lib/base/domain-error.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { Log } from "../../../lib/ports/log.ts";
import { pause } from "../../../lib/ports/pause.ts";
import type { ConfChange, ConfChangeV2 } from "../../../lib/proto/raft-message.ts";
import type { RequestContext } from "../proposals.ts";
import { buildConfChange, changeId, type BuildConfChangeOptions, type MembershipChange } from "./build-conf-change.ts";
import { hasStartedQuorum, votersOf } from "./reconfig-check.ts";

/** How often a change that Raft dropped is proposed again. */
const RETRY_MS = 100;

export interface ConfChangeQueueOptions extends BuildConfChangeOptions {
  readonly log: Pick<Log, "proposeConfChange" | "withdrawProposals">;
  readonly clock: Clock;
  readonly nextId: () => bigint;
  readonly requestTimeoutMs: number;
}

/** A requested membership change. */
interface ChangeRequest extends MembershipChange {
  readonly requestContext: RequestContext;
  /** Rejects if the change is not allowed for the current membership, which may have changed since the last check. */
  readonly check: () => Promise<void>;
  /** Runs when this request reaches the front of the queue. */
  readonly prepare?: () => Promise<void>;
}

interface Waiter {
  readonly resolve: (outcome: ConfOutcome) => void;
  readonly reject: (error: Error) => void;
}

/** Proposes membership changes to Raft, one at a time, and responds when each has taken effect. */
export class ConfChangeQueue {
  readonly #options: ConfChangeQueueOptions;
  readonly #waiters = new Map<bigint, Waiter>();
  /**
   * The IDs of the changes that have entered a joint configuration. They complete when the cluster leaves that
   * configuration.
   */
  readonly #awaitingJointExit = new Set<bigint>();
  #lastChange: Promise<void> = Promise.resolve();

  constructor(options: ConfChangeQueueOptions) {
    this.#options = options;
  }

  /**
   * Runs changes one at a time, because Raft turns a second change into a no-op while the first is in progress. A
   * change is checked before it is queued, so that an invalid change fails immediately. It is checked again just before
   * it is proposed, because the membership may have changed.
   */
  async run(request: ChangeRequest): Promise<void> {
    await request.check();
    const result = this.#lastChange.then(async () => {
      await request.prepare?.();
      while ((await this.#propose(request)) === "superseded");
    });
    this.#lastChange = result.catch(() => undefined);
    await result;
  }

  /**
   * Proposes a change and waits until it is applied. Returns "superseded" if a change from another member was applied
   * first, so that this change had no effect.
   */
  async #propose(request: ChangeRequest): Promise<"done" | "superseded"> {
    const { clock, log, nextId, requestTimeoutMs } = this.#options;
    const id = nextId();
    const done = new Promise<ConfOutcome>((resolve, reject) => {
      this.#waiters.set(id, { resolve, reject });
    });
    // The promise may be rejected before it is awaited.
    done.catch(() => undefined);
    const timer = clock.after(requestTimeoutMs, () => {
      this.#reject(id, "timeout");
      log.withdrawProposals();
    });
    try {
      await this.#submit(id, request, clock.monotonicMs() + requestTimeoutMs);
      await done;
      return "done";
    } catch (error) {
      if (error instanceof DomainError && error.fault === "members-changed") return "superseded";
      throw error;
    } finally {
      timer.cancel();
      this.#waiters.delete(id);
    }
  }

  /**
   * Proposes the change until Raft accepts it. Stops once the request is canceled or times out, in which case the
   * change never starts.
   */
  async #submit(id: bigint, request: ChangeRequest, deadlineMs: number): Promise<void> {
    const { log, clock } = this.#options;
    for (;;) {
      if (request.requestContext.isCancelled) this.#reject(id, "canceled");
      // The timeout's timer may fire late after a process pause.
      if (clock.monotonicMs() >= deadlineMs) this.#reject(id, "timeout");
      if (!this.#waiters.has(id)) return;
      if (!this.#isJoint()) {
        // Choosing the type of change polls the other members, which can take a full timeout if one is unresponsive.
        // The earlier check may then be out of date, so it is repeated.
        const change = await buildConfChange(this.#options, id, request);
        await request.check();
        if ((await log.proposeConfChange(change)) === "accepted") return;
      }
      await pause(clock, RETRY_MS);
    }
  }

  /**
   * Completes the requests that are waiting for a configuration change. Call it for every applied change, after Raft
   * has been notified of the change.
   */
  onApplied(outcome: ConfOutcome, change: ConfChange | ConfChangeV2, isJointNow: boolean): void {
    const id = changeId(change);
    // Without a quorum of started voters, the cluster cannot leave a joint configuration until more members start. etcd
    // responds to the request without waiting for those members, and Kvorum does the same.
    const awaitsExit = isJointNow && hasStartedQuorum(votersOf(this.#options.replica), 0);
    if (id !== undefined && outcome.fault !== undefined) this.#reject(id, outcome.fault);
    else if (id !== undefined && awaitsExit) this.#awaitingJointExit.add(id);
    else if (id !== undefined) this.#resolve(id, outcome);
    if (isJointNow) return;
    for (const pendingId of this.#awaitingJointExit) this.#resolve(pendingId, outcome);
    this.#awaitingJointExit.clear();
  }

  #reject(id: bigint, fault: Fault): void {
    this.#waiters.get(id)?.reject(new DomainError(fault));
    this.#waiters.delete(id);
  }

  /** Resolves the waiter of a change. A waiter that timed out has already been removed. */
  #resolve(id: bigint, outcome: ConfOutcome): void {
    this.#waiters.get(id)?.resolve(outcome);
    this.#waiters.delete(id);
  }

  fail(): void {
    for (const waiter of this.#waiters.values()) waiter.reject(new DomainError("stopped"));
    this.#waiters.clear();
  }

  /**
   * Checks whether the configuration is joint. Raft accepts no further change until the cluster has left the joint
   * configuration.
   */
  #isJoint(): boolean {
    return this.#options.replica.confState.votersOutgoing.length > 0;
  }
}
