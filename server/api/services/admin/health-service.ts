import { create } from "@bufbuild/protobuf";
import {
  HealthCheckResponse_ServingStatus as ServingStatus,
  HealthCheckResponseSchema,
  type Health,
  type HealthCheckRequest,
  type HealthCheckResponse,
} from "../../../lib/proto/gen/health_pb.js";
import type { Clock } from "../../../lib/ports/clock.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { Implementation, StreamCall } from "../../../lib/rpc/service.ts";
import { parseTimeoutMs } from "../../../lib/rpc/timeout-header.ts";
import type { ServingState } from "./serving-state.ts";

/**
 * The standard gRPC health service (grpc.health.v1). It reports on the whole server, not on single services.
 *
 * A member learns only after a delay that its fault has ended, whereas etcd passes a check at once. An impaired member
 * therefore lets a check wait for its recovery, for at most `maxWaitMs` and half of the call's timeout.
 *
 * A stopping member fails a check, so that load balancers send it nothing new. It tells no watcher of its status, because
 * that client would make no calls until its connection is drained.
 */
export function healthService(
  serving: ServingState,
  clock: Pick<Clock, "after">,
  maxWaitMs: number,
  isStopping: () => boolean,
): Implementation<typeof Health> {
  const checkAfterChange = (timeoutMs = Infinity): Promise<HealthCheckResponse> =>
    new Promise((resolve) => {
      const respond = (): void => {
        unsubscribe();
        timer.cancel();
        resolve(currentStatus(serving));
      };
      const unsubscribe = serving.onChange(respond);
      const timer = clock.after(Math.min(maxWaitMs, timeoutMs / 2), respond);
    });
  return {
    check({ service }, call) {
      if (service !== "") throw new RpcError(Code.NOT_FOUND, "unknown service");
      if (isStopping()) return create(HealthCheckResponseSchema, { status: ServingStatus.NOT_SERVING });
      return serving.isImpaired
        ? checkAfterChange(parseTimeoutMs(call.metadata("grpc-timeout")))
        : currentStatus(serving);
    },
    async watch(call) {
      for await (const { service } of call.requests) {
        if (service === "") return streamStatus(serving, call);
        // The service might be registered later, so the stream stays open.
        call.send(create(HealthCheckResponseSchema, { status: ServingStatus.SERVICE_UNKNOWN }));
        return waitForCancellation(call);
      }
    },
  };
}

/** Sends the current status, and again whenever it changes, until the client cancels the call. */
async function streamStatus(
  serving: ServingState,
  call: StreamCall<HealthCheckRequest, HealthCheckResponse>,
): Promise<void> {
  const sendStatus = (): void => {
    call.send(currentStatus(serving));
  };
  const unsubscribe = serving.onChange(sendStatus);
  sendStatus();
  await waitForCancellation(call);
  unsubscribe();
}

function waitForCancellation(call: StreamCall<HealthCheckRequest, HealthCheckResponse>): Promise<void> {
  return new Promise((resolve) => {
    call.onCancelled(resolve);
  });
}

function currentStatus({ isServing }: ServingState): HealthCheckResponse {
  return create(HealthCheckResponseSchema, { status: isServing ? ServingStatus.SERVING : ServingStatus.NOT_SERVING });
}
