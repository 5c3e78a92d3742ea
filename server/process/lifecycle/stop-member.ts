import type { GrpcConnection } from "../../api/grpc/grpc-connection.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { pause } from "../../lib/ports/pause.ts";
import type { ClientPort } from "../listeners/client-port.ts";
import type { MemberProcess } from "./member-process.ts";

/** The grace period for running calls once all connections are drained. It equals etcd's request timeout. */
const GRACE_MS = 7000;
/** A member with no more gRPC connections than this drains them and ends their streams at once. */
const PROMPT_CONNECTIONS = 50;
/** The time that the other members get for the handshake of each further connection. */
const MS_PER_CONNECTION = 10;
/** This last part of that time follows the last GOAWAY. The rest is used to spread the GOAWAYs. */
const MIN_STREAM_DELAY_MS = 2000;
/** It leaves the streams a second of the grace period to end in. */
const MAX_STREAM_DELAY_MS = 6000;
/** Docker kills a container 10 s after the signal. By then it must have only streams, which etcd's stop cuts too. */
const DRAIN_DEADLINE_MS = 7000;

/** What the surroundings of a member add to its stop. */
export interface StopOptions {
  /** Resolves once nothing routes new connections to this member. */
  readonly leaveService?: () => Promise<void>;
  /** The time from the signal to the last GOAWAY, at most. */
  readonly drainDeadlineMs?: number;
  /** Runs when the node serves no more clients, before it stops. */
  readonly beforeNodeStop?: () => Promise<void>;
}

/** Stops a member gracefully. These are all steps between the signal and the exit, for every protocol. */
export async function stopMember(member: MemberProcess, node: Node | undefined, options: StopOptions): Promise<void> {
  const { clientPort, verifier, peerServer, policy, tracer } = member;
  if (node) {
    const drainedByMs = node.clock.monotonicMs() + (options.drainDeadlineMs ?? DRAIN_DEADLINE_MS);
    // From here on, readiness checks fail, and each HTTP/1.1 response closes its connection.
    node.impairment.announceStop();
    clientPort.disableKeepAlive();
    await Promise.all([node.transferLeadershipAway(), options.leaveService?.()]);
    // The member may have won an election in the meantime.
    if (options.leaveService) await node.transferLeadershipAway();
    // A client that is sent away must not be able to connect again.
    clientPort.stopAccepting();
    await sendClientsAway(node, clientPort, drainedByMs);
  }
  clientPort.close();
  verifier.stop();
  await options.beforeNodeStop?.();
  await node?.stop();
  peerServer.stop();
  await policy?.audit.flush();
  await tracer?.close();
}

/**
 * Moves the clients to the other members, and waits for their running calls. A gRPC client connects elsewhere as soon as
 * its connection is drained, and hundreds of handshakes at once would delay lease renewals for seconds. The member
 * therefore drains a crowd gradually, and serves its streams until it has had time to reconnect.
 */
async function sendClientsAway(node: Node, port: ClientPort, drainedByMs: number): Promise<void> {
  const { clock, impairment, machine } = node;
  const connections = port.grpcConnections;
  // The clients of a sole member have nowhere to go.
  const isSoleMember = machine.membership.members.length === 1;
  const moveMs = isSoleMember ? 0 : Math.max(0, connections.length - PROMPT_CONNECTIONS) * MS_PER_CONNECTION;
  const spreadMs = Math.max(0, Math.min(moveMs - MIN_STREAM_DELAY_MS, drainedByMs - clock.monotonicMs()));
  if (spreadMs > 0) await drainEvenly(clock, connections, spreadMs);
  const closed = port.drain(GRACE_MS);
  const streamDelayMs = Math.min(moveMs - spreadMs, MAX_STREAM_DELAY_MS);
  if (streamDelayMs > 0) await Promise.race([closed, pause(clock, streamDelayMs)]);
  impairment.endStreams();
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
