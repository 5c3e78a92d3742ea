import type { MessageInitShape } from "@bufbuild/protobuf";
import type { KeyValue } from "../lib/proto/gen/kv_pb.js";
import type {
  CampaignRequestSchema,
  CampaignResponse,
  LeaderKey,
  LeaderRequestSchema,
  LeaderResponse,
  ProclaimRequestSchema,
} from "../lib/proto/gen/v3election_pb.js";
import { RpcError } from "../lib/rpc/status.ts";
import type { CallOptions, ResponseStream } from "./calls.ts";
import type { KeptLease, LeaseClient } from "./kept-lease.ts";
import { acquireWithLease, type TurnOptions } from "./acquire-with-lease.ts";
import { resumingStream } from "./resuming-stream.ts";
import { decodeText, encodeText } from "./text-bytes.ts";
import { realTiming, type Timing } from "./timing.ts";

/** The part of `Client` that elections use. */
export interface ElectionClient extends LeaseClient {
  readonly election: {
    campaign(request: MessageInitShape<typeof CampaignRequestSchema>, options?: CallOptions): Promise<CampaignResponse>;
    proclaim(request: MessageInitShape<typeof ProclaimRequestSchema>): Promise<unknown>;
    leader(request: MessageInitShape<typeof LeaderRequestSchema>): Promise<LeaderResponse>;
    observe(request: MessageInitShape<typeof LeaderRequestSchema>): ResponseStream<LeaderResponse>;
  };
}

/**
 * The leadership that a candidate has won. It lasts until you call `resign` or the `lost` signal is aborted. With
 * `await using`, you resign at the end of the scope.
 */
export interface Leadership extends AsyncDisposable {
  readonly leaseId: bigint;
  /**
   * Aborted when the leadership ends or may have ended. Stop acting as the leader then, because another candidate may
   * be elected.
   */
  readonly lost: AbortSignal;
  /** Publishes a new value to observers, without a new election. */
  proclaim(value: string): Promise<void>;
  resign(): Promise<void>;
}

/** The leader of an election and the value that it has published. */
export interface Leader {
  readonly value: string;
  readonly leaseId: bigint;
  /** The revision at which the value was published. It increases with each new leader and each new value. */
  readonly revision: number;
}

/** Enters the election `name` and waits until this candidate is the leader. Observers then see `value`. */
export async function campaign(
  client: ElectionClient,
  name: string,
  value: string,
  options: TurnOptions = {},
  timing: Timing = realTiming,
): Promise<Leadership> {
  const request = { name: encodeText(name), value: encodeText(value) };
  const sendCampaign = (lease: bigint, callOptions: CallOptions): Promise<CampaignResponse> =>
    client.election.campaign({ ...request, lease }, callOptions);
  const { lease, response } = await acquireWithLease(client, options, sendCampaign, timing);
  return makeLeadership(client, lease, response.leader);
}

function makeLeadership(client: ElectionClient, lease: KeptLease, leader: LeaderKey | undefined): Leadership {
  // Revoking the lease deletes the candidate's key.
  const resign = (): Promise<void> => lease.revoke();
  return {
    leaseId: lease.id,
    lost: lease.lost,
    proclaim: async (value) => {
      await client.election.proclaim({ ...(leader && { leader }), value: encodeText(value) });
    },
    resign,
    [Symbol.asyncDispose]: resign,
  };
}

/** etcd's error message for an election without a leader. */
const NO_LEADER = "election: no leader";

/** Returns the current leader of the election `name`, or undefined if it has none. */
export async function currentLeader(client: ElectionClient, name: string): Promise<Leader | undefined> {
  try {
    return toLeader((await client.election.leader({ name: encodeText(name) })).kv);
  } catch (error) {
    if (error instanceof RpcError && error.message.includes(NO_LEADER)) return undefined;
    throw error;
  }
}

/**
 * Yields the current leader of the election `name`, and then each new leader or value. It reconnects after a broken
 * connection, and returns without an error when `signal` is aborted.
 */
export async function* observeLeaders(
  client: ElectionClient,
  name: string,
  signal?: AbortSignal,
  timing: Timing = realTiming,
): AsyncGenerator<Leader, void> {
  let lastRevision = 0;
  yield* resumingStream({ client, timing, signal }, async function* () {
    for await (const leader of observeOnce(client, name, signal)) {
      // A new stream starts with the current leader, which may have been yielded already.
      if (leader.revision <= lastRevision) continue;
      lastRevision = leader.revision;
      yield leader;
    }
    // A server refuses an observation without an error. A read reports the reason, and replaces a rejected token.
    if (signal?.aborted !== true) await currentLeader(client, name);
  });
}

/** Yields the leaders that one Observe stream reports. */
async function* observeOnce(client: ElectionClient, name: string, signal?: AbortSignal): AsyncGenerator<Leader, void> {
  const stream = client.election.observe({ name: encodeText(name) });
  const cancel = (): void => stream.cancel();
  signal?.addEventListener("abort", cancel);
  try {
    for await (const { kv } of stream) {
      const leader = toLeader(kv);
      if (leader) yield leader;
    }
  } finally {
    signal?.removeEventListener("abort", cancel);
    stream.cancel();
  }
}

function toLeader(kv: KeyValue | undefined): Leader | undefined {
  if (kv === undefined) return undefined;
  return { value: decodeText(kv.value), leaseId: kv.lease, revision: Number(kv.modRevision) };
}
