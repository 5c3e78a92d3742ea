import { expect, test } from "vitest";
import { healthService } from "../../../../server/api/admin/health-service.ts";
import { ServingState } from "../../../../server/api/admin/serving-state.ts";
import {
  HealthCheckResponse_ServingStatus as ServingStatus,
  type HealthCheckRequest,
  type HealthCheckResponse,
} from "../../../../server/proto/gen/health_pb.js";
import type { StreamCall } from "../../../../server/rpc/service.ts";

const request = (service: string) => ({ service }) as HealthCheckRequest;

/** Creates a fake client that watches one service and records the statuses it receives. */
function watchClient(service: string) {
  const statuses: ServingStatus[] = [];
  const cancelled = Promise.withResolvers<void>();
  async function* requests(): AsyncGenerator<HealthCheckRequest> {
    yield request(service);
  }
  const call = {
    requests: requests(),
    send: ({ status }: HealthCheckResponse) => statuses.push(status),
    onCancelled: (run: () => void) => void cancelled.promise.then(run),
  } as unknown as StreamCall<HealthCheckRequest, HealthCheckResponse>;
  return { call, statuses, leave: cancelled.resolve };
}

function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test("who watches is told how it is, and of every change, until it leaves", async () => {
  const serving = new ServingState();
  const { call, statuses, leave } = watchClient("");
  const watching = healthService(serving).watch(call);
  await settle();
  expect(statuses).toEqual([ServingStatus.SERVING]);
  await serving.suspendDuring(async () => {
    await settle();
    expect(statuses).toEqual([ServingStatus.SERVING, ServingStatus.NOT_SERVING]);
    expect(healthService(serving).check(request(""), call)).toMatchObject({ status: ServingStatus.NOT_SERVING });
  });
  expect(statuses.at(-1)).toBe(ServingStatus.SERVING);
  leave();
  await watching;
  await serving.suspendDuring(() => Promise.resolve());
  expect(statuses).toHaveLength(3);
});

test("a task that fails brings the clients back", async () => {
  const serving = new ServingState();
  await expect(serving.suspendDuring(() => Promise.reject(new Error("no")))).rejects.toThrow("no");
  expect(serving.isServing).toBe(true);
});

test("a service that nobody knows is said to be unknown, and refused where one asks once", async () => {
  const { call, statuses, leave } = watchClient("other");
  const watching = healthService(new ServingState()).watch(call);
  await settle();
  expect(statuses).toEqual([ServingStatus.SERVICE_UNKNOWN]);
  leave();
  await watching;
  expect(() => healthService(new ServingState()).check(request("other"), call)).toThrow("unknown service");
});
