import type { EtcdBackupScheduleStatus } from "#/operator/types/backup/etcd-backup-schedule.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "./cluster-under-test.ts";
import type { TestCase } from "./test-case.ts";

const WAIT_OPTIONS = { timeoutMs: 240_000, everyMs: 500 };

/** Waits until the status of the schedule `h` satisfies the predicate, and returns it. */
export function waitForSchedule(
  test: TestCase,
  description: string,
  predicate: (status: EtcdBackupScheduleStatus) => unknown,
): Promise<EtcdBackupScheduleStatus> {
  const poll = async (): Promise<EtcdBackupScheduleStatus | undefined> => {
    const text = await test.kubectl("get", "etcdbackupschedule", "h", "-o=json");
    const { status = {} } = JSON.parse(text) as { readonly status?: EtcdBackupScheduleStatus };
    return predicate(status) ? status : undefined;
  };
  return waitUntil(description, poll, WAIT_OPTIONS);
}

export function waitUntilArchiving(test: TestCase): Promise<EtcdBackupScheduleStatus> {
  return waitForSchedule(
    test,
    "the schedule is archiving",
    ({ conditions }) => findCondition(conditions, "Archiving")?.status === "True",
  );
}

/** Replaces the archiver with a pod that is never scheduled. */
export async function stopArchiver(test: TestCase): Promise<void> {
  await patchArchiver(test, {
    strategy: { type: "Recreate", rollingUpdate: null },
    template: { spec: { schedulingGates: [{ name: "kvorum.io/test" }] } },
  });
  const isGated = async (): Promise<true | undefined> =>
    /^h-archiver-.*SchedulingGated/m.test(await test.kubectl("get", "pods")) ? true : undefined;
  await waitUntil("the archiver has stopped", isGated, WAIT_OPTIONS);
}

/** Reverses `stopArchiver`. */
export function resumeArchiver(test: TestCase): Promise<void> {
  return patchArchiver(test, { template: { spec: { schedulingGates: null } } });
}

async function patchArchiver(test: TestCase, spec: object): Promise<void> {
  await test.kubectl("patch", "deployment", "h-archiver", "--type=merge", `--patch=${JSON.stringify({ spec })}`);
}
