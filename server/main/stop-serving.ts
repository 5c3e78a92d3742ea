import type { GrpcConnection } from "../grpc/grpc-connection.ts";
import type { Node } from "../node/node.ts";
import type { Clock } from "../ports/clock.ts";
import { pause } from "../ports/pause.ts";
import type { ClientPort } from "./listeners/client-port.ts";

/** The grace period for running calls once all connections are drained. It equals etcd's request timeout. */
const GRACE_MS = 7000;
/** A member with no more gRPC connections than this drains them and ends their streams at once. */
const PROMPT_CONNECTIONS = 50;
/** The time that the other members get for the handshake of each further connection. */
const MS_PER_CONNECTION = 10;
/** This last part of that time follows the last GOAWAY. The rest is used to spread the GOAWAYs. */
const MIN_STREAM_DELAY_MS = 2000;
/** Together with the grace period and a leadership transfer, this fits into the 30 s that a pod gets by default. */
const MAX_SPREAD_MS = 10_000;
/** It leaves the streams a second of the grace period to end in. */
const MAX_STREAM_DELAY_MS = 6000;

type StoppingNode = Pick<Node, "clock" | "impairment" | "machine">;
type StoppingPort = Pick<ClientPort, "grpcConnections" | "stopAccepting" | "stop">;

/**
 * Sends a stopping member's clients to the other members, and closes the client port. A client connects elsewhere as soon
 * as its connection is drained, and hundreds of handshakes at once would delay lease renewals for seconds. The member
 * therefore drains a crowd gradually, and serves its streams until it has had time to reconnect.
 */
export async function stopServing({ clock, impairment, machine }: StoppingNode, port: StoppingPort): Promise<void> {
  port.stopAccepting();
  const connections = port.grpcConnections;
  // The clients of a sole member have nowhere to go.
  const isSoleMember = machine.membership.members.length === 1;
  const moveMs = isSoleMember ? 0 : Math.max(0, connections.length - PROMPT_CONNECTIONS) * MS_PER_CONNECTION;
  const spreadMs = Math.min(Math.max(0, moveMs - MIN_STREAM_DELAY_MS), MAX_SPREAD_MS);
  if (spreadMs > 0) await drainEvenly(clock, connections, spreadMs);
  const closed = port.stop(GRACE_MS);
  const streamDelayMs = Math.min(moveMs - spreadMs, MAX_STREAM_DELAY_MS);
  if (streamDelayMs > 0) await Promise.race([closed, pause(clock, streamDelayMs)]);
  impairment.beginStop();
  await closed;
}

async function drainEvenly(clock: Clock, connections: readonly GrpcConnection[], totalMs: number): Promise<void> {
  const startMs = clock.monotonicMs();
  for (const [index, connection] of connections.entries()) {
    const waitMs = startMs + (totalMs * (index + 1)) / connections.length - clock.monotonicMs();
    if (waitMs > 0) await pause(clock, waitMs);
    connection.drain();
  }
}
