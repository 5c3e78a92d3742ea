import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "#/server/client/client.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { applicationTls } from "../harness/client-certificate.ts";
import { EtcdClients } from "../harness/etcd-clients.ts";
import type { NamespaceObjects } from "../harness/namespace-objects.ts";
import { AppendingClient, readAppendedKeys } from "./appending-client.ts";
import { equalData } from "./equal-data.ts";
import { hashMembers, type NamedClient } from "./hash-members.ts";
import { accurateStatus } from "./accurate-status.ts";
import { observeCluster } from "./observe-cluster.ts";
import { votingMembers, type Observation } from "./observation.ts";
import { MemberListPoller } from "./member-list-poller.ts";
import { noEventMissed } from "./no-event-missed.ts";
import { noWriteLost } from "./no-write-lost.ts";
import { oneChangeAtATime } from "./one-change-at-a-time.ts";
import { oneClusterId } from "./one-cluster-id.ts";
import { quorumPreserved } from "./quorum-preserved.ts";
import { RevisionWatcher } from "./revision-watcher.ts";
import { increasingRevisions } from "./increasing-revisions.ts";

const POLL_INTERVAL_MS = 300;
/** Limits the output for each invariant, which could otherwise list thousands of violations. */
const MAX_VIOLATIONS_SHOWN = 3;

/** The cluster to observe and the write rate to apply to it. */
export interface ObserverOptions {
  readonly objects: NamespaceObjects;
  readonly cluster: string;
  readonly writesPerSecond: number;
}

export interface InvariantOptions {
  /** Whether the cluster must still be serving. If false, the data checks are skipped. */
  readonly isAlive?: boolean;
  /** The IDs of invariants that the scenario breaks on purpose, such as I3. Their results are omitted. */
  readonly except?: readonly string[];
}

/** The result of checking one invariant. */
export interface Finding {
  readonly isSatisfied: boolean;
  /** Whether the invariant is a wall-clock limit. */
  readonly isTimed?: boolean;
  readonly message: string;
}

/**
 * Monitors a cluster in the background of a scenario. It writes keys, watches them, and polls the Kubernetes objects
 * and the members several times per second. At the end it checks the invariants against the collected data.
 */
export class Observer {
  readonly #options: ObserverOptions;
  readonly #clients = new EtcdClients();
  readonly #writer: AppendingClient;
  readonly #watcher: RevisionWatcher;
  readonly #memberListPoller: MemberListPoller;
  readonly #observations: Observation[] = [];
  readonly #stoppedByScenario = new Set<string>();
  readonly #addresses = new Map<string, string>();
  #hasExplicitTls = false;
  #isStopped = false;
  #polling: Promise<void> = Promise.resolve();

  constructor(options: ObserverOptions) {
    this.#options = options;
    const endpoints = (): readonly Client[] => this.#servingMembers().map(({ client }) => client);
    this.#writer = new AppendingClient({ perSecond: options.writesPerSecond, endpoints });
    this.#watcher = new RevisionWatcher(endpoints);
    this.#memberListPoller = new MemberListPoller(() => this.#responsiveClients());
  }

  start(): void {
    this.#polling = this.#poll();
    this.#memberListPoller.start();
    this.#writer.start();
    this.#watcher.start();
  }

  get observations(): readonly Observation[] {
    return this.#observations;
  }

  get watcher(): RevisionWatcher {
    return this.#watcher;
  }

  get writer(): AppendingClient {
    return this.#writer;
  }

  /**
   * Records that the scenario is about to stop these pods, so that the quorum check does not attribute the stops to the
   * operator.
   */
  markStoppedByScenario(podUids: readonly string[]): void {
    for (const uid of podUids) this.#stoppedByScenario.add(uid);
  }

  /**
   * Sets the TLS settings for later calls, or disables TLS if undefined. Until this is called, the observer connects as
   * an application would.
   */
  useTls(tls: ClientTls | undefined): void {
    this.#hasExplicitTls = true;
    this.#clients.useTls(tls);
  }

  /**
   * Returns the members that responded in the latest observation and whose pods are not terminating. If that
   * observation has a member list, only voters are returned.
   */
  servingMembers(): readonly NamedClient[] {
    return this.#servingMembers();
  }

  /** Returns every member ID that has appeared in any observation. */
  allMemberIds(): ReadonlySet<string> {
    return new Set(this.#observations.flatMap(({ members = [] }) => members.map(({ id }) => id)));
  }

  /** Stops writing and observing, and returns the results of the invariant checks. */
  async finish({ isAlive = true, except = [] }: InvariantOptions = {}): Promise<readonly Finding[]> {
    await this.#writer.stop();
    if (isAlive) await this.#waitForNewObservation();
    const members = isAlive ? this.#servingMembers() : [];
    const findings = [...(isAlive ? await this.#checkData(members) : []), ...this.#checkObservations()];
    await this.stop();
    return findings.filter(({ message }) => !except.some((invariant) => message.startsWith(invariant)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#writer.stop();
    await Promise.all([this.#watcher.stop(), this.#memberListPoller.stop(), this.#polling]);
    this.#clients.close();
  }

  async #checkData(members: readonly NamedClient[]): Promise<readonly Finding[]> {
    const { writes, failures, perSecond } = this.#writer;
    const [firstMember] = members;
    if (!firstMember) return [finding("I1 no acknowledged write is lost", ["no member is serving at the end"], "")];
    const storedKeys = await readAppendedKeys(firstMember.client);
    const hashes = await hashMembers(members);
    await this.#waitForWatcher(writes.reduce((last, { revision }) => Math.max(last, revision), 0));
    const gap = `longest gap ${String(Math.round(this.#writer.longestGapMs()))} ms`;
    const rate = `${perSecond.toFixed(0)}/s, ${String(failures)} attempts failed, ${gap}`;
    return [
      finding(
        "I1 no acknowledged write is lost or reordered",
        noWriteLost(writes, storedKeys),
        `${writes.length} writes, ${rate}`,
      ),
      finding(
        "I5 the watcher receives every event in order",
        [...increasingRevisions(this.#watcher.revisions), ...noEventMissed(writes, this.#watcher.revisions)],
        `${this.#watcher.revisions.length} events`,
      ),
      finding(
        "I6 all members have the same data",
        equalData(hashes),
        `${String(hashes.length)} members at revision ${String(hashes[0]?.revision)}`,
      ),
    ];
  }

  #checkObservations(): readonly Finding[] {
    const observations = this.#observations.map((observation) => ({
      ...observation,
      pods: observation.pods.map((pod) => ({ ...pod, isStoppedByScenario: this.#stoppedByScenario.has(pod.uid) })),
    }));
    const observationCount = `${String(observations.length)} observations`;
    const lists = this.#memberListPoller.all;
    return [
      finding("I2 at most one membership change is in progress", oneChangeAtATime(lists), `${lists.length} lists`),
      finding(
        "I3 a quorum is healthy after every step of the operator",
        quorumPreserved(observations),
        observationCount,
      ),
      finding(
        "I4 there is only one cluster ID",
        oneClusterId(observations),
        observations.at(-1)?.recordedClusterId ?? "none",
      ),
      finding("I7 the status is accurate", accurateStatus(observations, Infinity), observationCount),
      {
        ...finding("I7 the status reports an outage in time", accurateStatus(observations), observationCount),
        isTimed: true,
      },
    ];
  }

  /**
   * Waits up to 40 seconds for the watcher to reach the revision. This is longer than the watch timeout, because a
   * watch may hang on a deleted pod.
   */
  async #waitForWatcher(revision: number): Promise<void> {
    for (let n = 0; n < 400 && (this.#watcher.revisions.at(-1) ?? 0) < revision; n++) await sleep(100);
  }

  /** The observation in progress may be seconds old, if it waits for pods that are gone. So this waits for the next one. */
  async #waitForNewObservation(): Promise<void> {
    const count = this.#observations.length + 2;
    await waitUntil("the cluster is observed again", () => this.#observations.length >= count);
  }

  async #poll(): Promise<void> {
    const { objects, cluster } = this.#options;
    while (!this.#isStopped) {
      const observation = await observeCluster({
        objects,
        clients: this.#clients,
        cluster,
        nowMs: () => performance.now(),
        onCluster: async (object) => {
          const tls = await applicationTls(objects, object);
          if (!this.#hasExplicitTls) this.#clients.useTls(tls);
        },
        onPodAddress: (uid, address) => this.#addresses.set(uid, address),
      }).catch(() => undefined);
      if (observation) this.#observations.push(observation);
      await sleep(POLL_INTERVAL_MS);
    }
  }

  /** Returns the clients of the members that responded in the latest observation. */
  #responsiveClients(): readonly Client[] {
    return (this.#observations.at(-1)?.pods ?? []).flatMap(({ uid, process }) => {
      const address = this.#addresses.get(uid);
      return address === undefined || !process ? [] : [this.#clients.forAddress(address)];
    });
  }

  #servingMembers(): readonly NamedClient[] {
    const observation = this.#observations.at(-1);
    if (!observation) return [];
    const voters = new Set(votingMembers(observation).map(({ id }) => id));
    return observation.pods.flatMap(({ uid, name, process, isTerminating }) => {
      const address = this.#addresses.get(uid);
      if (address === undefined || !process || isTerminating) return [];
      return observation.members && !voters.has(process.memberId)
        ? []
        : [{ name, client: this.#clients.forAddress(address) }];
    });
  }
}

function finding(invariantName: string, violations: readonly string[], summary: string): Finding {
  const isSatisfied = violations.length === 0;
  const overflowSuffix =
    violations.length > MAX_VIOLATIONS_SHOWN ? ` and ${String(violations.length - MAX_VIOLATIONS_SHOWN)} more` : "";
  return {
    isSatisfied,
    message: `${invariantName}: ${isSatisfied ? summary : `${violations.slice(0, MAX_VIOLATIONS_SHOWN).join("; ")}${overflowSuffix}`}`,
  };
}
