import { create } from "@bufbuild/protobuf";
import { ActivityRecorder } from "#/server/api/activity/activity-recorder.ts";
import { activityReport } from "#/server/api/activity/activity-report.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { ThreadClock } from "#/server/lib/base/thread-clock.ts";
import { WaitSources } from "#/server/lib/base/wait-sources.ts";
import { ReportResponseSchema } from "#/server/lib/proto/gen/kvorum_activity_pb.js";
import { CallRecord } from "#/server/lib/rpc/call-record.ts";

/** A thread whose time advances only when the test says that it works or sleeps. */
export function testThread() {
  let [nowMs, idleMs] = [1000, 1000];
  const sources = new WaitSources(
    new ThreadClock(
      () => nowMs,
      () => idleMs,
    ),
  );
  const work = (ms: number) => void (nowMs += ms);
  const sleep = (ms: number) => void ([nowMs, idleMs] = [nowMs + ms, idleMs + ms]);
  return { sources, work, sleep };
}

export function testRecorder(seed = 1) {
  const thread = testThread();
  const random = seededRandom(seed);
  const recorder = new ActivityRecorder({
    sources: thread.sources,
    clock: { unixMs: () => thread.sources.clock.nowMs },
    random: () => random.below(2 ** 30) / 2 ** 30,
    readCpuWaits: () => ({ cpuWaitMs: 0, throttledMs: 0 }),
  });
  /** Runs a call that succeeds. */
  const call = (name, request, { address = "10.0.0.1", user = "", workMs = 0.02, response = {} } = {}) => {
    const origin = { remote: address, peerCommonName: () => user };
    const record = new CallRecord({ name, isTimed: true }, origin, { link: { host: address } }, thread.sources);
    Object.assign(record, {
      request,
      response,
      requests: 1,
      requestBytes: request.value?.length ?? 0,
      responseBytes: 30,
    });
    record.start(0);
    thread.work(workMs);
    record.finish(0);
    recorder.onCallEnd(record, 0);
  };
  const put = (key: string, options?, value = Buffer.alloc(0)) =>
    call("Put", { key: Buffer.from(key), value }, options);
  const report = () => create(ReportResponseSchema, activityReport(recorder, []));
  return { ...thread, random, recorder, call, put, report };
}
