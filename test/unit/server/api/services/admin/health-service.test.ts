import { expect, test } from "vitest";
import { healthService } from "#/server/api/services/admin/health-service.ts";
import { ServingState } from "#/server/api/services/admin/serving-state.ts";
import {
  HealthCheckResponse_ServingStatus as ServingStatus,
  type HealthCheckRequest,
  type HealthCheckResponse,
} from "#/server/lib/proto/gen/health_pb.js";
import type { StreamCall } from "#/server/lib/rpc/service.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const request = (service: string) => ({ service }) as HealthCheckRequest;
const MAX_WAIT_MS = 7000;
const serviceOf = (serving: ServingState, clock = new ManualClock()) =>
  healthService(serving, clock, MAX_WAIT_MS, () => false);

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

test("a watcher receives the current status and every change until it disconnects", async () => {
  const serving = new ServingState();
  const { call, statuses, leave } = watchClient("");
  const watching = serviceOf(serving).watch(call);
  await settle();
  expect(statuses).toEqual([ServingStatus.SERVING]);
  await serving.suspendDuring(async () => {
    await settle();
    expect(statuses).toEqual([ServingStatus.SERVING, ServingStatus.NOT_SERVING]);
    expect(serviceOf(serving).check(request(""), call)).toMatchObject({ status: ServingStatus.NOT_SERVING });
  });
  expect(statuses.at(-1)).toBe(ServingStatus.SERVING);
  leave();
  await watching;
  await serving.suspendDuring(() => Promise.resolve());
  expect(statuses).toHaveLength(3);
});

test("serving resumes after a task fails during a suspension", async () => {
  const serving = new ServingState();
  await expect(serving.suspendDuring(() => Promise.reject(new Error("no")))).rejects.toThrow("no");
  expect(serving.isServing).toBe(true);
});

test("an unknown service is reported as SERVICE_UNKNOWN by Watch and rejected by Check", async () => {
  const { call, statuses, leave } = watchClient("other");
  const watching = serviceOf(new ServingState()).watch(call);
  await settle();
  expect(statuses).toEqual([ServingStatus.SERVICE_UNKNOWN]);
  leave();
  await watching;
  expect(() => serviceOf(new ServingState()).check(request("other"), call)).toThrow("unknown service");
});

test.each([
  [undefined, MAX_WAIT_MS - 1, ServingStatus.SERVING],
  [undefined, MAX_WAIT_MS + 1, ServingStatus.NOT_SERVING],
  ["1S", 499, ServingStatus.SERVING],
  ["1S", 501, ServingStatus.NOT_SERVING],
])(
  "with the timeout %s and a recovery after %i ms, a check gets the status %i",
  async (timeout, recoveryMs, status) => {
    const [serving, clock] = [new ServingState(), new ManualClock()];
    serving.setImpaired(true);
    const response = serviceOf(serving, clock).check(request(""), { metadata: () => timeout });
    clock.advance(recoveryMs);
    serving.setImpaired(false);
    expect(await response).toMatchObject({ status });
  },
);

test("a stopping member fails a check, but lets its watchers continue to call it", async () => {
  const service = healthService(new ServingState(), new ManualClock(), MAX_WAIT_MS, () => true);
  const { call, statuses, leave } = watchClient("");
  const watching = service.watch(call);
  await settle();
  expect([service.check(request("")).status, statuses]).toEqual([ServingStatus.NOT_SERVING, [ServingStatus.SERVING]]);
  leave();
  await watching;
});
