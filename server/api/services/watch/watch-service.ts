import type { Node } from "../../../member/assembly/node.ts";
import type { Watch, WatchRequest, WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { Implementation, StreamCall } from "../../../lib/rpc/service.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Access } from "../access.ts";
import type { RequestLimiter } from "../policy/request-limiter.ts";
import { refuseOnLearner } from "../refusals.ts";
import { WatchAdmitter } from "./watch-admitter.ts";
import type { WatchLimits } from "./watch-limits.ts";
import { WatchPace } from "./watch-pace.ts";
import { WatchPermissions } from "./watch-permissions.ts";
import { WatchStream } from "./watch-stream.ts";

/** etcd's Watch service. One gRPC stream carries any number of watchers. */
export function watchService(
  node: Node,
  access: Access,
  limits: WatchLimits,
  limiter?: RequestLimiter,
): Implementation<typeof Watch> {
  const pace = new WatchPace(node.clock);
  return {
    async watch(call) {
      refuseOnLearner(node);
      const permissions = new WatchPermissions(node, access, call);
      const stream = new WatchStream(node, call, limits, pace, permissions);
      const unsubscribe = node.state.authChanges.subscribe(() => stream.onAuthChange());
      const admitter = limiter && new WatchAdmitter(limiter, stream, call);
      const serving = serve(stream, call, permissions, admitter);
      try {
        await Promise.race([serving, stream.closed]);
      } finally {
        unsubscribe();
        stream.close();
      }
      if (!call.isCancelled) return;
      // A request may still be waiting for authentication. The memory of a canceled call is counted only while its
      // handler runs (see `memory/abandoned-requests.ts`), so wait for that request to finish.
      await Promise.allSettled([serving]);
      throw new DomainError("watch-canceled");
    },
  };
}

async function serve(
  stream: WatchStream,
  call: StreamCall<WatchRequest, WatchResponse>,
  permissions: WatchPermissions,
  admitter: WatchAdmitter | undefined,
): Promise<void> {
  for await (const { requestUnion } of call.requests) {
    const wait = stream.beforeRequest();
    if (wait) await wait;
    switch (requestUnion.case) {
      case "createRequest": {
        const denial = await permissions.denialReason(requestUnion.value);
        if (admitter) await admitter.create(requestUnion.value, denial);
        else stream.create(requestUnion.value, denial);
        break;
      }
      case "cancelRequest":
        if (admitter) await admitter.beforeCancel(requestUnion.value.watchId);
        stream.cancel(requestUnion.value.watchId);
        break;
      case "progressRequest":
        stream.requestProgress();
        break;
      case undefined:
        // etcd ignores a request of an unknown type.
        break;
    }
    await stream.readyForRequest();
  }
  // The client has half-closed the stream. Its watchers continue until it disconnects.
  await stream.closed;
}
