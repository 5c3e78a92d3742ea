import { setTimeout as sleep } from "node:timers/promises";
import { hexId } from "#/operator/types/hex-id.ts";
import type { Client } from "#/server/client/client.ts";
import type { ListedMember } from "./observation.ts";

/**
 * The interval is short because a new member is a learner only while its server starts, which takes a few tenths of a
 * second.
 */
const POLL_INTERVAL_MS = 100;
const RESPONSE_TIMEOUT_MS = 1000;

/** A linearizable member list and the time of the response. */
export interface TimedMemberList {
  readonly atMs: number;
  readonly members: readonly ListedMember[];
}

/** Polls the member list many times per second, independently of the other observations. */
export class MemberListPoller {
  readonly #endpoints: () => readonly Client[];
  readonly #lists: TimedMemberList[] = [];
  #isStopped = false;
  #polling: Promise<void> = Promise.resolve();

  constructor(endpoints: () => readonly Client[]) {
    this.#endpoints = endpoints;
  }

  /** All member lists, in the order in which they were received. */
  get all(): readonly TimedMemberList[] {
    return this.#lists;
  }

  start(): void {
    this.#polling = this.#poll();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#polling;
  }

  async #poll(): Promise<void> {
    while (!this.#isStopped) {
      const response = await fetchMemberList(this.#endpoints(), RESPONSE_TIMEOUT_MS).catch(() => undefined);
      if (response) this.#lists.push({ atMs: performance.now(), members: response.members });
      await sleep(POLL_INTERVAL_MS);
    }
  }
}

/**
 * Requests a linearizable member list from all members, and returns the first successful response. Rejects if all
 * requests fail.
 */
export async function fetchMemberList(
  clients: readonly Client[],
  timeoutMs: number,
): Promise<{ readonly members: readonly ListedMember[]; readonly clusterId: string | undefined }> {
  const { header, members } = await Promise.any(
    clients.map(({ cluster }) => cluster.memberList({ linearizable: true }, { timeoutMs })),
  );
  return {
    members: members.map(({ ID, name, isLearner, peerURLs }) => ({
      id: hexId(ID),
      name,
      isLearner,
      peerUrl: peerURLs[0] ?? "",
    })),
    clusterId: header && hexId(header.clusterId),
  };
}
