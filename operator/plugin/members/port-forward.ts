import { spawn, type ChildProcess } from "node:child_process";
import { kubectlInput } from "../kubectl/kubectl-proxy.ts";
import { PluginError } from "../plugin-error.ts";
import type { MemberPod, Session } from "../session.ts";

const START_TIMEOUT_MS = 10_000;

/** A local port that is forwarded to a port of one pod. */
export interface Forward {
  readonly pod: MemberPod;
  readonly port: number;
}

/**
 * The port-forwards that started, and the errors of those that did not. Disposing of this object stops the
 * port-forwards.
 */
export interface Forwards extends Disposable {
  readonly open: readonly Forward[];
  readonly failures: readonly string[];
}

/**
 * Runs `kubectl port-forward` for each running pod. The port-forward class in @kubernetes/client-node is not used
 * because it has no backpressure, so it would hold a whole snapshot in memory.
 */
export async function forwardPorts(session: Session, pods: readonly MemberPod[], port: number): Promise<Forwards> {
  const stopFunctions: (() => void)[] = [];
  const stop = (): void => {
    process.off("exit", stop);
    for (const stopForward of stopFunctions) stopForward();
  };
  process.on("exit", stop);
  const running = pods.filter(({ metadata, status }) => status?.phase === "Running" && !metadata.deletionTimestamp);
  const started: Promise<Forward>[] = [];
  for (const pod of running) {
    started.push(forward(session, pod, port, stopFunctions));
    // Each kubectl process logs in separately, and the user can respond to only one prompt at a time.
    if (session.isLoginInteractive) await Promise.allSettled(started);
  }
  const results = await Promise.allSettled(started);
  return {
    open: results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : [])),
    failures: [
      ...new Set(results.flatMap((result) => (result.status === "rejected" ? [(result.reason as Error).message] : []))),
    ],
    [Symbol.dispose]: stop,
  };
}

function forward(session: Session, pod: MemberPod, port: number, stopFunctions: (() => void)[]): Promise<Forward> {
  const target = [`--namespace=${session.namespace}`, `pod/${pod.metadata.name}`, `:${String(port)}`];
  // kubectl runs in its own process group, so that it survives Ctrl-C until etcdctl has released its locks.
  const child = spawn("kubectl", [...session.kubectlFlags, "port-forward", "--address=127.0.0.1", ...target], {
    stdio: [kubectlInput(), "pipe", "pipe"],
    detached: true,
  });
  stopFunctions.push(() => killGroup(child));
  const { promise, resolve, reject } = Promise.withResolvers<Forward>();
  const fail = (reason: string): void =>
    reject(new PluginError(`cannot forward a port to ${pod.metadata.name}: ${reason}`));
  const { isLoginInteractive } = session;
  const timer = isLoginInteractive
    ? undefined
    : setTimeout(() => fail("kubectl did not connect in time"), START_TIMEOUT_MS);
  let lastError = "";
  const show = (data: Buffer): void => void session.streams.stderr.write(data);
  if (isLoginInteractive) child.stderr.on("data", show);
  child.stderr.on("data", (data: Buffer) => (lastError = data.toString().trim()));
  child.stdout.on("data", (data: Buffer) => {
    const localPort = /Forwarding from 127\.0\.0\.1:(\d+)/.exec(data.toString())?.[1];
    if (localPort !== undefined) resolve({ pod, port: Number(localPort) });
  });
  child.once("error", (error) => reject(new PluginError(`cannot run kubectl (${error.message}): put it on the PATH`)));
  child.once("close", () => fail(lastError));
  return promise.finally(() => {
    clearTimeout(timer);
    child.stderr.off("data", show);
  });
}

/**
 * Kills the child's whole process group. `kubectl` may be a wrapper script, whose child would keep the port and the
 * pipes open.
 */
function killGroup({ pid, exitCode }: ChildProcess): void {
  try {
    if (pid !== undefined && exitCode === null) process.kill(-pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
