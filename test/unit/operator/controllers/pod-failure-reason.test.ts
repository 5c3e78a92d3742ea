import { expect, test } from "vitest";
import { podFailureReason } from "#/operator/controllers/pod-failure-reason.ts";

const terminated = { exitCode: 1, reason: "Error", message: "starting\nFATAL: the data folder is locked\n" };

test.each<[name: string, status: object, expectedReason: string | undefined]>([
  ["reports nothing for an empty status", {}, undefined],
  ["reports nothing for a running container", { containerStatuses: [{ state: { running: {} } }] }, undefined],
  [
    "reports nothing for a container that is being created",
    { containerStatuses: [{ state: { waiting: { reason: "ContainerCreating" } } }] },
    undefined,
  ],
  [
    "reports an image that cannot be pulled",
    {
      containerStatuses: [
        { state: { waiting: { reason: "ImagePullBackOff", message: 'Back-off pulling image "x"' } } },
      ],
    },
    'ImagePullBackOff: Back-off pulling image "x"',
  ],
  [
    "reports the last output of a crash-looping container instead of the backoff delay",
    {
      containerStatuses: [
        {
          state: { waiting: { reason: "CrashLoopBackOff", message: "back-off 20s restarting failed container" } },
          lastState: { terminated },
        },
      ],
    },
    "CrashLoopBackOff, exit code 1: FATAL: the data folder is locked",
  ],
  [
    "reports a container that has just crashed",
    { containerStatuses: [{ state: { terminated: { exitCode: 137, reason: "OOMKilled" } } }] },
    "OOMKilled, exit code 137: its node ran out of memory, so set a memory request and a limit",
  ],
  [
    "reports nothing for a container that is running again after a crash",
    { containerStatuses: [{ state: { running: {} }, lastState: { terminated } }] },
    undefined,
  ],
  [
    "reports a failing init container",
    {
      initContainerStatuses: [{ state: { waiting: { reason: "ErrImagePull" } } }],
      containerStatuses: [{ state: { waiting: { reason: "PodInitializing" } } }],
    },
    "ErrImagePull",
  ],
  [
    "reports a pod that cannot be scheduled",
    {
      conditions: [
        { type: "PodScheduled", status: "False", reason: "Unschedulable", message: "0/1 nodes are available" },
      ],
    },
    "Unschedulable: 0/1 nodes are available",
  ],
  [
    "truncates a long message",
    { containerStatuses: [{ state: { waiting: { reason: "ErrImagePull", message: "x".repeat(5000) } } }] },
    `ErrImagePull: ${"x".repeat(300)}…`,
  ],
])("%s", (_name, status, expectedReason) => {
  expect(podFailureReason({ status })).toBe(expectedReason);
});

const crashLoop = (termination) => ({
  containerStatuses: [
    { name: "member", state: { waiting: { reason: "CrashLoopBackOff" } }, lastState: { terminated: termination } },
  ],
});

const limited = (name, memory) => ({ name, resources: { limits: { memory } } });

test("a crash loop that lack of memory causes names the container's limit instead of its last output", () => {
  const spec = { containers: [limited("sidecar", "16Mi"), limited("member", "48Mi")] };
  const status = crashLoop({ exitCode: 137, reason: "OOMKilled", message: "ready to serve client requests\n" });
  expect(podFailureReason({ spec, status })).toBe("OOMKilled, exit code 137: raise its memory limit of 48Mi");
});

test.each([
  [{ msg: "the disk is full", error: "the disk is full" }, "the disk is full"],
  [{ stack: "x".repeat(400), error: "EIO", msg: "exiting" }, "exiting: EIO"],
  [{ msg: "request stats", "request content": 'key:"/hidden"' }, "request stats"],
])("a crashed member's last log line is reduced to its message and its error (case %#)", (fields, quoted) => {
  const message = JSON.stringify({ level: "error", ts: "2027-01-01T00:00:00.000000Z", ...fields });
  const status = crashLoop({ ...terminated, message });
  expect(podFailureReason({ status })).toBe(`CrashLoopBackOff, exit code 1: ${quoted}`);
});

const AUDIT_LINE = '{"kind":"audit","keys":[{"action":"put","key":"/hidden"}]}\n';

test.each([
  [`${AUDIT_LINE}{"level":"error"}\n${AUDIT_LINE}`, '{"level":"error"}'],
  [AUDIT_LINE.slice(20) + AUDIT_LINE, "Error"],
  [AUDIT_LINE.slice(20), "Error"],
])("the last output of a crashed member is never an audit line (case %#)", (message, quoted) => {
  const status = { containerStatuses: [{ state: { terminated: { ...terminated, message } } }] };
  expect(podFailureReason({ status })).toBe(`Error, exit code 1: ${quoted}`);
});
