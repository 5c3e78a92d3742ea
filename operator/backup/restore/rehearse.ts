import { setTimeout as sleep } from "node:timers/promises";
import { parseJobResult, type RehearsalPassed } from "../../types/jobs/job-result.ts";
import { seriesValue } from "../../types/metrics-text.ts";
import { JobError } from "../job/job-error.ts";
import {
  stepFailure,
  lastLine,
  MEMORY_ADVICE,
  startRehearsalProcess,
  type RehearsalProcess,
} from "./rehearsal-process.ts";

const MEMBER_NAME = "rehearsal";
const POLL_MS = 200;
const REQUEST_TIMEOUT_MS = 10_000;
/** How long the member may take to become ready. A store of 100 GB needs about a minute. */
const START_TIMEOUT_MS = 3_600_000;

/** The options of `kvorum-operator rehearse`. */
export interface RehearseOptions {
  /** The folder that contains Kvorum's executables. */
  readonly programFolder: string;
  readonly store: string;
  readonly key: string;
  readonly dataDir: string;
  readonly revision: number;
  readonly hashKv: number;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly serverFlags: readonly string[];
}

type StartProgram = (program: string, args: readonly string[]) => RehearsalProcess;

/**
 * Runs a rehearsal, which is a test restore of a backup in a throwaway Job. It restores the snapshot, compares the
 * data's hash with the backup's, and starts a member on the data. Throws a JobError that names the cause of a failure.
 */
export async function rehearse(options: RehearseOptions, log: (line: string) => void): Promise<RehearsalPassed> {
  const start: StartProgram = (program, args) => startRehearsalProcess(options.programFolder, program, args, log);
  await restore(start, options);
  // Compare the hash before the member starts, because a running member revokes leases and may require authentication.
  await compareHash(start, options);
  const warning = await checkMemberStarts(start, options);
  return { revision: options.revision, readyAt: new Date().toISOString(), ...(warning !== undefined && { warning }) };
}

async function restore(start: StartProgram, { store, key, dataDir }: RehearseOptions): Promise<void> {
  const member = [
    `--cluster-uid=${MEMBER_NAME}`,
    `--seed-pod=${MEMBER_NAME}`,
    `--pod=${MEMBER_NAME}`,
    "--peer-host-suffix=invalid",
  ];
  const args = [
    "restore-fetch",
    `--store=${store}`,
    `--key=${key}`,
    `--data-dir=${dataDir}`,
    `--result-file=${dataDir}/none`,
    ...member,
  ];
  const exit = await start("kvorum-operator", args).exited;
  const result = parseJobResult(exit.output);
  if (result?.ok === false) throw new JobError(result.error.code, result.error.message);
  if (exit.code !== 0) throw stepFailure("the restore", exit);
}

async function compareHash(start: StartProgram, { dataDir, revision, hashKv }: RehearseOptions): Promise<void> {
  const exit = await start("etcdutl", ["hashkv", dataDir, "--write-out=json"]).exited;
  if (exit.code !== 0) throw stepFailure("hashing the restored data", exit);
  const { hash, hashRevision } = JSON.parse(lastLine(exit)) as {
    readonly hash: number;
    readonly hashRevision: number;
  };
  if (hash === hashKv && hashRevision === revision) return;
  const actual = `the restored data have the hash ${String(hash)} at revision ${String(hashRevision)}`;
  throw new JobError("Damaged", `${actual}, but the backup recorded ${String(hashKv)} at revision ${String(revision)}`);
}

/**
 * Starts a member on the restored data, waits until it is ready, and then stops it. Returns a warning if the NOSPACE
 * alarm would make the member refuse writes. Throws a JobError for any other problem.
 */
async function checkMemberStarts(
  start: StartProgram,
  { dataDir, clientPort, peerPort, serverFlags }: RehearseOptions,
): Promise<string | undefined> {
  const url = `http://127.0.0.1:${String(clientPort)}`;
  const urls = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${String(peerPort)}`,
  ];
  const member = start("etcd", [`--name=${MEMBER_NAME}`, `--data-dir=${dataDir}`, ...urls, ...serverFlags]);
  try {
    for (const deadlineMs = performance.now() + START_TIMEOUT_MS; ;) {
      const exit = await Promise.race([member.exited, sleep(POLL_MS)]);
      if (exit) throw stepFailure("the member", exit);
      const [ready, health] = [await httpGet(`${url}/readyz`), await httpGet(`${url}/health`)];
      if (health.text.includes("ALARM CORRUPT"))
        throw new JobError(
          "Damaged",
          "the snapshot has the alarm CORRUPT, so its data may differ from what the other members had",
        );
      const metrics = ready.status === 200 ? await httpGet(`${url}/metrics`) : ready;
      if (metrics.status === 200) return checkWritable(metrics.text, health.text);
      if (performance.now() > deadlineMs)
        throw new JobError("MemberFailed", `the member was not ready after an hour: ${metrics.text}`);
    }
  } finally {
    member.kill();
    await member.exited;
  }
}

/** Sends a GET request. The status is 0 if there is no response. */
async function httpGet(url: string): Promise<{ readonly status: number; readonly text: string }> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    return { status: response.status, text: await response.text() };
  } catch (error) {
    return { status: 0, text: (error as Error).message };
  }
}

function checkWritable(metrics: string, health: string): string | undefined {
  const metricValue = (name: string): number => seriesValue(metrics, name) ?? Number.NaN;
  if (metricValue("kvorum_index_memory_bytes") >= metricValue("kvorum_index_memory_limit_bytes"))
    throw new JobError(
      "OutOfMemory",
      `the key index exceeds its memory limit, so the member would refuse writes: ${MEMORY_ADVICE}`,
    );
  if (!health.includes("ALARM NOSPACE")) return undefined;
  return "The snapshot has the alarm NOSPACE, so a restored cluster refuses writes until the alarm is disarmed";
}
