import { Access } from "#/server/api/services/access.ts";
import { maintenanceService } from "#/server/api/services/admin/maintenance-service.ts";
import { leaseService } from "#/server/api/services/lease-service.ts";
import { watchService } from "#/server/api/services/watch/watch-service.ts";
import { wrapCalls } from "#/server/api/services/wrap-calls.ts";
import { DomainError, type Fault } from "#/server/lib/base/domain-error.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { Lease, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { bindService, type BoundMethod } from "#/server/lib/rpc/service.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** The header by which a member recognizes etcd's Go client. */
export const GO_CLIENT: Readonly<Record<string, string>> = { "client-api-version": "3.7" };

const methodsByNode = new WeakMap<Node, readonly BoundMethod[]>();

/** A client's end of a stream. */
export interface ClientStream {
  send(request: unknown): void;
  cancel(): void;
  /** Resolves with the member's fault, or with "connection lost" if its process has died. Rejects on a bug. */
  readonly ended: Promise<Fault | "connection lost">;
}

/** Opens a stream on a running member, through the services and wrappers that a real call passes. */
export function openStream(
  member: SimulatedMember,
  name: "Watch" | "LeaseKeepAlive" | "Snapshot",
  onResponse: (response: never) => void,
  metadata = GO_CLIENT,
): ClientStream {
  const [node, process] = [member.node!, member.process!];
  const requests: unknown[] = [];
  const cancelListeners: (() => void)[] = [];
  let wake: (() => void) | undefined;
  const state = { isCancelled: false };
  const call = {
    get isCancelled() {
      return state.isCancelled;
    },
    metadata: (key: string) => metadata[key],
    peerCommonName: () => undefined,
    onCancelled: (run: () => void) => (state.isCancelled ? run() : void cancelListeners.push(run)),
    consumer: name === "Snapshot" ? { host: "client", connection: 1, onFinished: () => undefined } : undefined,
    drained: () => Promise.resolve(),
    send(response: never) {
      if (process.isAlive && !state.isCancelled) onResponse(response);
      return true;
    },
    requests: (async function* () {
      while (!state.isCancelled) {
        if (requests.length > 0) yield requests.shift();
        else await new Promise<void>((resolve) => (wake = resolve));
      }
    })(),
  };
  const { handle } = methodsOf(node).find((method) => method.name === name)!;
  const served = process
    .waitUntilRunning()
    .then(() => handle(call as never, call as never))
    .then(
      (): Fault => "canceled",
      (error: unknown) => {
        if (error instanceof DomainError) return error.fault;
        throw error;
      },
    );
  return {
    send(request) {
      requests.push(request);
      process.run(() => wake?.());
    },
    cancel() {
      if (state.isCancelled) return;
      state.isCancelled = true;
      process.run(() => [wake, ...cancelListeners].forEach((run) => run?.()));
    },
    ended: Promise.race([served, process.death.catch(() => "connection lost" as const)]),
  };
}

function methodsOf(node: Node): readonly BoundMethod[] {
  let methods = methodsByNode.get(node);
  if (!methods) {
    const access = new Access({ node, trustsCertificates: false } as never);
    const watch = watchService(node, access, { fragmentBytes: 1 << 20, progressIntervalMs: 600_000 });
    const lease = leaseService(node, access, () => 0n);
    const maintenance = bindService(Maintenance, maintenanceService(node, access, undefined));
    methods = wrapCalls([...bindService(Watch, watch), ...bindService(Lease, lease), ...maintenance], {
      node,
      maxTxnOps: 128,
    });
    methodsByNode.set(node, methods);
  }
  return methods;
}
