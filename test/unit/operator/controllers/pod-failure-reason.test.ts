import { expect, test } from "vitest";
import { podFailureReason } from "../../../../operator/controllers/pod-failure-reason.ts";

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
    "OOMKilled, exit code 137: OOMKilled",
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

const AUDIT_LINE = '{"kind":"audit","keys":[{"action":"put","key":"/hidden"}]}\n';

test.each([
  [`${AUDIT_LINE}{"level":"error"}\n${AUDIT_LINE}`, '{"level":"error"}'],
  [AUDIT_LINE.slice(20) + AUDIT_LINE, "Error"],
  [AUDIT_LINE.slice(20), "Error"],
])("the last output of a crashed member is never an audit line (case %#)", (message, quoted) => {
  const status = { containerStatuses: [{ state: { terminated: { ...terminated, message } } }] };
  expect(podFailureReason({ status })).toBe(`Error, exit code 1: ${quoted}`);
});
