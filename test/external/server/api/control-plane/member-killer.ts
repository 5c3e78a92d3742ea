import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";

const FIRST_KILL_MS = 20_000;
const DOWNTIME_MS = 10_000;
const READY_TIMEOUT_MS = 60_000;
const LEADER_TIMEOUT_MS = 30_000;

/** A record of one member kill. */
export interface Kill {
  readonly member: string;
  readonly isLeader: boolean;
  /** The time from the member's restart until it was ready to serve. */
  readonly readyMs: number;
}

/**
 * Kills a member with SIGKILL at a fixed interval and restarts it ten seconds later. Every other kill targets the
 * leader.
 */
export class MemberKiller {
  readonly #cluster: Cluster;
  readonly #everyMs: number;
  readonly #kills: Kill[] = [];
  readonly #stop = new AbortController();
  #nextIndex = 0;
  #running: Promise<void> = Promise.resolve();

  constructor(cluster: Cluster, everyMs: number) {
    this.#cluster = cluster;
    this.#everyMs = everyMs;
  }

  get kills(): readonly Kill[] {
    return this.#kills;
  }

  start(): void {
    this.#running = this.#run();
    // `stop` awaits this promise and rethrows its error. Until then, a rejection must not count as unhandled.
    this.#running.catch(() => undefined);
  }

  /** Stops killing members. Resolves when all members are running, and rejects if one failed to restart. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const startMs = performance.now();
    for (let n = 0; ; n++) {
      const dueMs = startMs + FIRST_KILL_MS + n * this.#everyMs;
      const isDue = await sleep(Math.max(0, dueMs - performance.now()), true, { signal: this.#stop.signal }).catch(
        () => false,
      );
      if (!isDue) return;
      await this.#kill(n % 2 === 0);
    }
  }

  async #kill(shouldKillLeader: boolean): Promise<void> {
    const leader = await this.#cluster.leader(LEADER_TIMEOUT_MS).catch(() => undefined);
    const victim = (shouldKillLeader ? leader : undefined) ?? this.#nextFollower(leader);
    await victim.kill();
    await sleep(DOWNTIME_MS);
    const startMs = performance.now();
    victim.start();
    await victim.ready(READY_TIMEOUT_MS);
    const kill = { member: victim.name, isLeader: victim === leader, readyMs: performance.now() - startMs };
    this.#kills.push(kill);
    console.log(
      `  killed ${kill.member}${kill.isLeader ? ", the leader" : ""}; ready ${kill.readyMs.toFixed(0)} ms after its start`,
    );
  }

  /** Returns the next member in round-robin order, skipping the leader if it is known. */
  #nextFollower(leader: ClusterMember | undefined): ClusterMember {
    const { members } = this.#cluster;
    const victim = this.#cluster.member(this.#nextIndex++ % members.length);
    return victim === leader ? this.#cluster.member(this.#nextIndex++ % members.length) : victim;
  }
}
